/**
 * What one member holds of all stores: leads the copies of the partitions that it leads, follows for the others.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Command } from "../core/commands.ts";
import { type MemberId, NO_STATE, type PartitionRecord, type State } from "../core/state.ts";
import type { Answer, Append, CopyId, Fill, Piece } from "./core/change.ts";
import { Copy } from "./core/copy.ts";
import type { Operation, Result } from "./core/operation.ts";
import { Leading } from "./leading.ts";
import type { LedData } from "./led_data.ts";
import type { CopiesQuestion, DataQuestion, Held } from "./questions.ts";
import { copyId, partsOf, rootOf, tableOf } from "./tables.ts";

/** Options of {@link Data}. */
export interface DataOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leaseMs: number;
  readonly member: () => MemberId;
  /** Asks the member at an address. */
  readonly ask: (addr: string, question: DataQuestion) => Promise<unknown>;
  readonly commit: (command: Command) => Promise<boolean>;
  /** The token under which this member leads a partition at this moment. */
  readonly leads: (partition: number) => number | undefined;
  /** Whether the application has what it keeps itself of a partition. */
  readonly isCarried: (partition: number, added: number) => boolean;
}

interface HeldCopy {
  readonly id: CopyId;
  /** Which beginning of the partition it belongs to. */
  readonly stored: number;
  readonly copy: Copy;
}

/** Confirmed changes are kept up to so many bytes, over all partitions. */
const MOST_KEPT_BYTES = 64 * 1024 * 1024;

/** The data of one member. */
export class Data {
  readonly #options: DataOptions;
  readonly #copies = new Map<number, HeldCopy>();
  readonly #leading = new Map<number, Leading>();
  readonly #waiting = new Set<() => void>();
  readonly #beginning = new Map<number, Promise<unknown>>();
  #state: State = NO_STATE;
  #addrs: ReadonlyMap<MemberId, string> = new Map();

  constructor(options: DataOptions) {
    this.#options = options;
  }

  /** What this member has of a partition, if it has everything. */
  copy(partition: number): Copy | undefined {
    const held = this.#copies.get(partition);
    return held?.copy.whole === true ? held.copy : undefined;
  }

  /** The own reign over a partition, once what it confirmed may be read. */
  leading(partition: number): Leading | undefined {
    const leading = this.#leading.get(partition);
    return leading?.ready === true ? leading : undefined;
  }

  /** Takes a new state, or another belief in the own session. A member keeps what its table names, and deletes the rest. */
  update(state: State): void {
    const before = this.#state;
    this.#state = state;
    if (before.members !== state.members) {
      this.#addrs = new Map(state.members.map(({ id, addr }) => [id, addr]));
    }
    if (rootOf(before) !== rootOf(state)) this.#copies.clear();
    const own = this.#options.member();
    state.partitions.forEach((record, partition) => {
      if (record.stored === undefined && !this.#copies.has(partition)) return;
      this.#keep(partition, record, own);
      this.#lead(partition, record);
    });
    for (const look of [...this.#waiting]) look();
  }

  /** Answers another member. */
  async answer(question: DataQuestion): Promise<Answer | readonly Held[] | Result> {
    if (question.type === "copies") return this.#said(question);
    const { partition, number } = question;
    if (this.#numberOf(partition) < number) await this.#known(partition, number);
    return question.type === "do"
      ? await this.serve(partition, question.operation)
      : this.#follow(partition, question.message);
  }

  /** Carries out what somebody asks of the leader of a partition. */
  async serve(partition: number, operation: Operation): Promise<Result> {
    const token = this.#options.leads(partition);
    if (token === undefined) return { type: "elsewhere" };
    if (this.#state.partitions[partition]!.stored === undefined) {
      if (operation.type !== "write") return { type: "value", text: null, position: 0 };
      await this.#begin(partition, token);
    }
    const leading = this.#leading.get(partition);
    if (leading?.token !== token) return { type: "elsewhere" };
    return await leading.serve(operation);
  }

  /** Whether anything was ever written to a partition. If not, there is nothing to read, and it moves without a copy. */
  isStored(partition: number): boolean {
    return this.#state.partitions[partition]?.stored !== undefined;
  }

  /** Waits until the data of a partition can be read and written here; it is stored from now on. `undefined`: that leadership is over. */
  async lead(partition: number, token: number): Promise<LedData | undefined> {
    if (this.#options.leads(partition) !== token) return undefined;
    if (!this.isStored(partition)) await this.#begin(partition, token).catch(() => {});
    const leading = this.#leading.get(partition);
    if (leading?.token !== token) return undefined;
    if (!leading.ready) await leading.settled();
    return leading.ready ? leading : undefined;
  }

  /** Has it committed, once, that there will be entries. */
  #begin(partition: number, token: number): Promise<unknown> {
    const underWay = this.#beginning.get(partition);
    if (underWay !== undefined) return underWay;
    const begun = this.#options.commit({ type: "store", partition, token })
      .finally(() => this.#beginning.delete(partition));
    this.#beginning.set(partition, begun);
    return begun;
  }

  /** Ends everything. */
  close(): void {
    for (const leading of this.#leading.values()) leading.close();
    this.#leading.clear();
    for (const look of [...this.#waiting]) look();
  }

  #numberOf(partition: number): number {
    return this.#state.partitions[partition]?.number ?? 0;
  }

  /** Waits until a commit is known here that is known elsewhere already, but not for long. */
  #known(partition: number, number: number): Promise<void> {
    return new Promise((resolve) => {
      const settle = () => {
        cancel();
        this.#waiting.delete(look);
        resolve();
      };
      const look = () => {
        if (this.#numberOf(partition) >= number) settle();
      };
      const { clock, leaseMs } = this.#options;
      const cancel = clock.setTimer(leaseMs / 4, settle);
      this.#waiting.add(look);
    });
  }

  get #keptBytes(): number {
    return MOST_KEPT_BYTES / Math.max(1, this.#copies.size);
  }

  #keep(partition: number, record: PartitionRecord, own: MemberId): void {
    const { number, stored, synced, behind, doubt, chosen } = record;
    const before = this.#copies.get(partition);
    if (stored === undefined || before?.stored !== stored) this.#copies.delete(partition);
    if (stored === undefined || doubt === true || synced.length === 0) return; // the copies decide
    const held = this.#copies.get(partition);
    const place = synced.find(({ member }) => member === own);
    if (place === undefined) {
      const other = behind.find(({ member }) => member === own);
      if (other === undefined || copyId(other) !== held?.id) this.#copies.delete(partition);
      return;
    }
    const id = copyId(place);
    if (held?.id === id) return;
    if (held?.copy.whole === true && place.added === chosen) {
      this.#copies.set(partition, { ...held, id });
    } else if (place.added < stored) {
      // Who held it when its first entry was about to be written has everything: nothing.
      this.#copies.set(partition, { id, stored, copy: new Copy(true) });
    } else {
      this.#copies.delete(partition);
      const others = synced.flatMap(({ member }) => member === own ? [] : member);
      const change = { partition, on: number, synced: others, gone: true } as const;
      this.#options.commit({ type: "assign", changes: [change], atMs: 0 }).catch(() => {});
    }
  }

  #lead(partition: number, record: PartitionRecord): void {
    const { clock, logger, leaseMs, commit, leads } = this.#options;
    const token = leads(partition);
    const table = tableOf(record);
    const held = this.#copies.get(partition);
    const mayLead = token !== undefined && table?.reign === token && held?.id === table.leader &&
      held.copy.whole && held.copy.reign <= token;
    const known = this.#leading.get(partition);
    if (mayLead && known?.token === token && known.copy === held.copy) return known.update(table);
    known?.close();
    this.#leading.delete(partition);
    if (!mayLead) return;
    const leading = new Leading({
      partition,
      copy: held.copy,
      table,
      clock,
      logger,
      leaseMs,
      keptBytes: () => this.#keptBytes,
      ask: async (to, message, number) => {
        const addr = this.#addrs.get(partsOf(to)[0]);
        if (addr === undefined) throw new Error(`${to} is no member's any more`);
        const question = { type: "data", partition, number, message } as const;
        return await this.#options.ask(addr, question) as Answer;
      },
      commit,
      holds: () => leads(partition) === token,
    });
    this.#leading.set(partition, leading);
  }

  #follow(partition: number, message: Append | Fill | Piece): Answer {
    const gone: Answer = { type: "gone", number: this.#numberOf(partition) };
    if (message.type === "fill") return this.#fill(partition, message) ?? gone;
    const held = this.#copies.get(partition);
    if (held?.id !== message.to) return gone;
    const { copy } = held;
    if (message.type === "piece") return copy.piece(message);
    if (message.synced && !copy.whole) return gone;
    const answer = copy.receive(message);
    copy.forget(this.#keptBytes);
    return answer.type !== "has" || this.#isCarried(partition, held.id)
      ? answer
      : { ...answer, waits: true };
  }

  /** Only a leader's filling makes a copy, never a table. */
  #fill(partition: number, fill: Fill): Answer | undefined {
    const { stored, behind } = this.#state.partitions[partition] ?? {};
    const held = this.#copies.get(partition);
    if (held?.id === fill.to) return held.copy.fill(fill);
    const own = this.#options.member();
    const place = behind?.find(({ member }) => member === own);
    if (stored === undefined || place === undefined || copyId(place) !== fill.to) return undefined;
    const copy = new Copy(false);
    this.#copies.set(partition, { id: fill.to, stored, copy });
    return copy.fill(fill);
  }

  /** Whether the application has what it keeps itself. */
  #isCarried(partition: number, id: CopyId): boolean {
    return this.#state.partitions[partition]!.synced.some((one) => copyId(one) === id) ||
      this.#options.isCarried(partition, partsOf(id)[1]);
  }

  /** Says what it has, and refuses all earlier leaders from now on. */
  #said({ partitions, reign }: CopiesQuestion): readonly Held[] {
    return partitions.flatMap((partition) => {
      const held = this.#copies.get(partition);
      if (held === undefined) return [];
      const { id, copy } = held;
      copy.reign = Math.max(copy.reign, reign);
      if (!copy.whole) return [];
      return {
        partition,
        copy: id,
        last: [copy.reignAt(copy.last) ?? 0, copy.last],
        isCarried: this.#isCarried(partition, id),
      };
    });
  }
}
