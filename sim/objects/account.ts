import type { ClusterWorld } from "../cluster/world.ts";
import type { Client } from "./client.ts";
import type { Entry, Ledger } from "./ledger.ts";

/** A WebSocket client of a ledger. */
export interface Visitor {
  readonly name: string;
  readonly client: Client;
  readonly sent: string[];
  /** The last position that it heard of. */
  position?: number;
}

/** All that the clients of one ledger were told, and whether the ledger bears it out. */
export class Account {
  readonly key: string;
  /** The kind of the ledger, and its option `sockets`. */
  readonly kind: "close" | "resend";
  readonly visitors: Visitor[] = [];
  /** Texts of which somebody heard `not-done`. */
  readonly notDone: string[] = [];
  /** Texts that an alarm has to add. */
  readonly planned: string[] = [];
  /** The largest token of its partition that was committed. */
  token: number = 0;
  /** The first time that it had two owners. */
  overlap: string | undefined;
  /** Whether its partition was lost: later responses are not audited. */
  isRetired: boolean = false;
  readonly #acknowledged = new Map<number, string>();
  readonly #texts = new Set<string>();
  readonly #world: ClusterWorld;
  /** The memory of the latest activation. */
  #entries: readonly Entry[] = [];
  #wrong: string | undefined;
  #lives = 0;

  constructor(key: string, kind: Account["kind"], world: ClusterWorld) {
    this.key = key;
    this.kind = kind;
    this.#world = world;
  }

  /** An object of this key starts. Returns what it calls at each event. */
  starts(token: number, entries: readonly Entry[]): () => void {
    this.#entries = entries;
    const life = ++this.#lives;
    return () => {
      if (life === this.#lives && token >= this.token) return;
      this.overlap ??= this.#said("a former owner ran an event");
    };
  }

  wrong(what: string): void {
    this.#wrong ??= this.#said(what);
  }

  acknowledge(position: number, text: string): void {
    const known = this.#acknowledged.get(position) ?? text;
    if (known !== text) this.wrong(`${known} and ${text} were both acknowledged at ${position}`);
    this.#acknowledged.set(position, text);
    if (!this.#texts.has(text)) this.#world.count("operations");
    this.#texts.add(text);
  }

  heard(visitor: Visitor, [position, text]: readonly [number, string?]): void {
    if (text !== undefined) this.acknowledge(position, text);
    const next = (visitor.position ?? position - 1) + 1;
    if (this.kind === "close" ? position !== next : position < next) {
      this.wrong(`${visitor.name} heard ${position} after ${visitor.position}`);
    }
    visitor.position = position;
  }

  /** What is still to come in a healthy cluster. */
  missing({ entries, clients }: ReturnType<Ledger["read"]>): string | undefined {
    const texts = new Set(entries.map(([text]) => text));
    const open = this.visitors.filter(({ client }) => client.isOpen);
    const text = [...this.planned, ...open.flatMap(({ sent }) => sent)].find((one) =>
      !texts.has(one)
    );
    if (text !== undefined) return this.#said(`${text} never arrived`);
    const [has, are] = [clients, open.map(({ name }) => name)].map((names) =>
      `${names.toSorted()}`
    );
    if (has !== are) return this.#said(`it has the sockets [${has}], and open are [${are}]`);
    const deaf = open.find(({ position }) =>
      this.kind === "close" && position !== entries.length - 1
    );
    return deaf && this.#said(`${deaf.name} heard nothing after ${deaf.position}`);
  }

  /** Its partition was lost. @returns What the last activation before the loss cannot explain. */
  retire(): string | undefined {
    this.isRetired = true;
    return this.violation({ entries: this.#entries, clients: [] });
  }

  /** What cannot be explained by the ledger as it is in the end. */
  violation({ entries }: ReturnType<Ledger["read"]>): string | undefined {
    const texts = entries.map(([text]) => text);
    const mayRepeat = new Set(
      this.kind === "resend" ? this.visitors.flatMap(({ sent }) => sent) : [],
    );
    for (const [position, text] of this.#acknowledged) {
      if (texts[position] !== text) {
        this.wrong(`${text} was acknowledged at ${position}, and is lost`);
      }
    }
    for (const text of this.notDone) {
      if (texts.includes(text)) this.wrong(`${text} was not-done, and ran`);
    }
    entries.forEach(([text, token], at) => {
      if (texts.indexOf(text) < at && !mayRepeat.has(text)) this.wrong(`${text} is doubled`);
      if (token < (entries[at - 1]?.[1] ?? 0)) this.wrong(`a former owner wrote ${text}`);
    });
    for (const { sent } of this.visitors) {
      const arrived = [...new Set(texts)].filter((text) => sent.includes(text));
      if (arrived.some((text, at) => text !== sent[at])) this.wrong(`of ${sent} came ${arrived}`);
    }
    if (!this.#world.excused) this.#world.count("checked", this.#texts.size);
    return this.#wrong;
  }

  #said(what: string): string {
    return `${this.kind} ${this.key} at ${Math.round(this.#world.time.nowMs)} ms: ${what}`;
  }
}
