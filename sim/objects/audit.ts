import type { ClusterWorld } from "../cluster/world.ts";
import type { Client } from "./client.ts";
import type { Entry, Ledger } from "./ledger.ts";

/** A WebSocket client of a ledger. */
export interface Subscriber {
  readonly name: string;
  readonly client: Client;
  readonly sent: string[];
  /** The last position that it received. */
  position?: number;
}

/** Records every response to the clients of one ledger, and checks them against its final state. */
export class Audit {
  readonly key: string;
  /** The kind of the ledger, and its option `sockets`. */
  readonly kind: "close" | "resend";
  readonly subscribers: Subscriber[] = [];
  /** Entries whose calls failed with `not-done`. */
  readonly notDone: string[] = [];
  /** Entries that alarms are scheduled to add. */
  readonly planned: string[] = [];
  /** The largest token of its partition that was committed. */
  token: number = 0;
  /** Describes the first time that the ledger had two owners. */
  overlap: string | undefined;
  /** Whether its partition was lost: later responses are not audited. */
  isRetired: boolean = false;
  readonly #acknowledged = new Map<number, string>();
  readonly #texts = new Set<string>();
  readonly #world: ClusterWorld;
  /** The in-memory entries of the latest activation. */
  #entries: readonly Entry[] = [];
  #violation: string | undefined;
  #activations = 0;

  constructor(key: string, kind: Audit["kind"], world: ClusterWorld) {
    this.key = key;
    this.kind = kind;
    this.#world = world;
  }

  /** Records an activation. Returns the check that it calls for each event. */
  activated(token: number, entries: readonly Entry[]): () => void {
    this.#entries = entries;
    const activation = ++this.#activations;
    return () => {
      if (activation === this.#activations && token >= this.token) return;
      this.overlap ??= this.#describe("a former owner ran an event");
    };
  }

  fail(what: string): void {
    this.#violation ??= this.#describe(what);
  }

  acknowledge(position: number, text: string): void {
    const known = this.#acknowledged.get(position) ?? text;
    if (known !== text) this.fail(`${known} and ${text} were both acknowledged at ${position}`);
    this.#acknowledged.set(position, text);
    if (!this.#texts.has(text)) this.#world.count("operations");
    this.#texts.add(text);
  }

  received(subscriber: Subscriber, [position, text]: readonly [number, string?]): void {
    if (text !== undefined) this.acknowledge(position, text);
    const next = (subscriber.position ?? position - 1) + 1;
    if (this.kind === "close" ? position !== next : position < next) {
      this.fail(`${subscriber.name} received ${position} after ${subscriber.position}`);
    }
    subscriber.position = position;
  }

  /** Describes what has yet to happen in a healthy cluster. */
  missing({ entries, clients }: ReturnType<Ledger["read"]>): string | undefined {
    const texts = new Set(entries.map(([text]) => text));
    const open = this.subscribers.filter(({ client }) => client.isOpen);
    const text = [...this.planned, ...open.flatMap(({ sent }) => sent)].find((one) =>
      !texts.has(one)
    );
    if (text !== undefined) return this.#describe(`${text} never arrived`);
    const [has, are] = [clients, open.map(({ name }) => name)].map((names) =>
      `${names.toSorted()}`
    );
    if (has !== are) return this.#describe(`it lists the sockets [${has}], but [${are}] are open`);
    const lagging = open.find(({ position }) =>
      this.kind === "close" && position !== entries.length - 1
    );
    return lagging && this.#describe(`${lagging.name} received nothing after ${lagging.position}`);
  }

  /** Ends the audit after a partition loss. Returns any violation up to the last activation. */
  retire(): string | undefined {
    this.isRetired = true;
    return this.violation({ entries: this.#entries, clients: [] });
  }

  /** The first observation that contradicts the final ledger. */
  violation({ entries }: ReturnType<Ledger["read"]>): string | undefined {
    const texts = entries.map(([text]) => text);
    const mayRepeat = new Set(
      this.kind === "resend" ? this.subscribers.flatMap(({ sent }) => sent) : [],
    );
    for (const [position, text] of this.#acknowledged) {
      if (texts[position] !== text) {
        this.fail(`${text} was acknowledged at ${position}, and is lost`);
      }
    }
    for (const text of this.notDone) {
      if (texts.includes(text)) this.fail(`${text} was not-done, and ran`);
    }
    entries.forEach(([text, token], at) => {
      if (texts.indexOf(text) < at && !mayRepeat.has(text)) this.fail(`${text} is duplicated`);
      if (token < (entries[at - 1]?.[1] ?? 0)) this.fail(`a former owner wrote ${text}`);
    });
    for (const { sent } of this.subscribers) {
      const arrived = [...new Set(texts)].filter((text) => sent.includes(text));
      if (arrived.some((text, at) => text !== sent[at])) {
        this.fail(`sent ${sent}, but stored ${arrived}`);
      }
    }
    if (!this.#world.excused) this.#world.count("checked", this.#texts.size);
    return this.#violation;
  }

  #describe(what: string): string {
    return `${this.kind} ${this.key} at ${Math.round(this.#world.time.nowMs)} ms: ${what}`;
  }
}
