/**
 * What one member holds of all stores: leads the copies of the partitions that it leads, follows for the others.
 *
 * @module
 */
import type { Clock } from "../kit/clock.ts";
import type { Logger } from "../kit/logger.ts";
import type { Transport } from "../transport/transport.ts";
import type { Command } from "../coordination/core/commands.ts";
import type { PartitionRecord, State } from "../coordination/core/state.ts";
import { NoResponseError } from "../transport/rpc/rpc.ts";
import { Commits } from "./commits.ts";
import type { Copies } from "./copies.ts";
import type { Answer } from "./core/change.ts";
import type { Copy } from "./core/copy.ts";
import type { Message, Reply } from "./core/messages.ts";
import type { Operation, Result } from "./core/operation.ts";
import { Following, type FollowingOptions } from "./following.ts";
import { KnownState } from "./known_state.ts";
import { Leading } from "./leading.ts";
import type { PartitionData } from "./partition_data.ts";
import { Links } from "./links.ts";
import type { ReplicaQuery, ReplicaReport } from "../coordination/controller/replica_query.ts";
import { tableOf } from "./tables.ts";
import type { Transfer } from "./transfer.ts";

/** Options of {@link Data}. */
export interface DataOptions extends Pick<FollowingOptions, "member" | "isCarried"> {
  readonly copies: Copies;
  readonly clock: Clock;
  readonly defer: (act: () => void) => void;
  readonly logger: Logger;
  readonly leaseMs: number;
  readonly transport: Transport;
  readonly commit: (command: Command) => Promise<unknown>;
  /** The token under which this member leads a partition at this moment. */
  readonly leads: (partition: number) => number | undefined;
}

/** The data of one member. */
export class Data {
  readonly #options: DataOptions;
  readonly #known: KnownState;
  readonly #links: Links;
  readonly #commits: Commits;
  readonly #following: Following;
  readonly #leading = new Map<number, Leading>();
  readonly #beginning = new Map<number, Promise<unknown>>();
  readonly transfers: Set<Transfer> = new Set();
  /** Bytes of entries from which on {@link PartitionData.append} adds no more. They are counted four times a lease. */
  mostBytes: number = 1024 ** 3;
  #bytes = 0;
  #progress = 0;
  #isBusy = false;
  #closed = false;
  #cancelBeat: (() => void) | undefined;

  constructor(options: DataOptions) {
    this.#options = options;
    this.#known = new KnownState(options.clock, options.leaseMs / 4);
    this.#commits = new Commits(options.commit, options.defer);
    this.#following = new Following({
      ...options,
      commits: this.#commits,
      record: (partition) => this.#known.state.partitions[partition]!,
      isFull: this.#isFull,
    });
    this.#links = new Links({
      ...options,
      timeoutMs: 2 * options.leaseMs,
      answer: (partition, number, message) =>
        this.#known.knows(partition, number)
          ? this.#answer(partition, message)
          : this.#known.soon(partition, number).then(() => this.#answer(partition, message)),
    });
  }

  /** What this member has of a partition, if it has everything. */
  copy(partition: number): Copy | undefined {
    const held = this.#options.copies.get(partition);
    return held?.isSynced === true ? held.copy : undefined;
  }

  /** The own reign over a partition, once what it confirmed may be read. */
  leading(partition: number): Leading | undefined {
    const leading = this.#leading.get(partition);
    return leading?.ready === true ? leading : undefined;
  }

  /** Whether anything was ever written to a partition. If not, there is nothing to read, and it moves without a copy. */
  isStored(partition: number): boolean {
    return this.#known.state.partitions[partition]?.stored !== undefined;
  }

  /** Waits until the data of a partition can be read and written here; it is stored from now on. `undefined`: that leadership is over. */
  async lead(partition: number, token: number): Promise<PartitionData | undefined> {
    if (this.#options.leads(partition) !== token) return undefined;
    if (!this.isStored(partition)) await this.#begin(partition, token);
    const leading = this.#leading.get(partition);
    if (leading?.token !== token) return undefined;
    await leading.settled(); // also when it is ready: who worked under this token before may have left changes
    return leading.ready ? leading : undefined;
  }

  /** Takes a new state; or the same again, when the belief in the own session is another one. */
  update(state: State): void {
    if (this.#closed) return;
    const before = this.#known.state;
    this.#known.update(state);
    state.partitions.forEach((record, partition) => {
      const isNew = record !== before.partitions[partition] || state.members !== before.members;
      if (!isNew && state !== before) return;
      if (record.stored === undefined && !this.#options.copies.get(partition)) return;
      if (isNew) this.#following.keep(partition);
      this.#lead(partition, record, isNew);
      if (this.#cancelBeat === undefined) this.#beat();
    });
  }

  /** Tells the controller what is left of partitions. */
  async say(question: ReplicaQuery): Promise<readonly ReplicaReport[]> {
    if (this.#known.state.version < question.reign) throw new NoResponseError("it lags behind");
    const held = this.#following.say(question);
    await this.#options.copies.journal?.synced();
    return held;
  }

  /** Asks whoever leads a partition now, once. @throws {Error} When no answer comes. */
  ask(partition: number, operation: Operation): Result | Promise<Result> {
    const { leader, number = 0 } = this.#known.state.partitions[partition] ?? {};
    const member = leader && this.#known.member(leader.member);
    if (member === undefined) return { type: "elsewhere" };
    return this.#leading.has(partition) || member.id === this.#options.member()
      ? this.#serve(partition, operation)
      : this.#links.ask(member.addr, partition, number, operation) as Promise<Result>;
  }

  /** Ends everything. */
  close(): void {
    this.#closed = true;
    this.#cancelBeat?.();
    for (const { replication } of this.#leading.values()) replication.close();
    this.#known.close();
    this.#links.close();
  }

  readonly #isFull = (): boolean => this.#bytes >= this.mostBytes;

  #answer(partition: number, message: Message): Reply | Promise<Reply> {
    if (!("to" in message)) return this.#serve(partition, message);
    const { journal, fails } = this.#options.copies;
    if (fails || this.#closed || !this.#known.knows(partition, 1)) {
      throw new NoResponseError("it takes nothing now");
    }
    const answer = this.#following.follow(partition, message);
    return journal === undefined ? answer : journal.synced().then(() => answer);
  }

  #serve(partition: number, operation: Operation): Result | Promise<Result> {
    const leading = this.#leading.get(partition);
    if (leading !== undefined) return leading.serve(operation);
    const token = this.#options.leads(partition);
    if (token === undefined || this.isStored(partition)) return { type: "elsewhere" };
    if (operation.type !== "write") return { type: "value", text: null, position: 0 };
    return this.#begin(partition, token)
      .then(() => this.#leading.get(partition)?.serve(operation) ?? { type: "elsewhere" });
  }

  /** Has it committed, once, that there will be entries. */
  #begin(partition: number, token: number): Promise<unknown> {
    const underWay = this.#beginning.get(partition);
    if (underWay !== undefined) return underWay;
    const over = () => this.#beginning.delete(partition);
    const begun = this.#options.commit({ type: "store", partition, token }).then(over, over);
    this.#beginning.set(partition, begun);
    return begun;
  }

  #beat(): void {
    const { clock, leaseMs, copies: { bytes, progress } } = this.#options;
    this.#cancelBeat = clock.setTimer(leaseMs / 4, () => {
      this.#beat();
      for (const { replication } of this.#leading.values()) replication.beat();
    });
    this.#bytes = bytes;
    this.#isBusy = progress !== this.#progress &&
      !this.#known.state.members.some(({ leaving }) => leaving === "for-good");
    this.#progress = progress;
  }

  #lead(partition: number, record: PartitionRecord, isNew: boolean): void {
    const { copies, leads } = this.#options;
    const token = leads(partition);
    const held = copies.get(partition);
    const known = this.#leading.get(partition);
    const mayLead = token !== undefined && token === record.leader?.token &&
      held?.isSynced === true && held.copy.reign <= token;
    const table = () => tableOf(record, (id) => this.#known.member(id)?.session === undefined)!;
    if (
      mayLead && known?.token === token && known.copy === held.copy && !known.replication.closed
    ) {
      return isNew ? known.replication.update(table()) : undefined;
    }
    known?.replication.close();
    this.#leading.delete(partition);
    if (!mayLead) return;
    const leading = new Leading({
      ...this.#options,
      partition,
      held,
      table: table(),
      transfers: this.transfers,
      commits: this.#commits,
      ask: (to, message, number) => {
        const addr = this.#known.addrOf(to);
        if (addr === undefined) return Promise.reject(new NoResponseError("it is no member"));
        return this.#links.ask(addr, partition, number, message) as Promise<Answer>;
      },
      holds: () => leads(partition) === token,
      isFull: this.#isFull,
      isBusy: () => this.#isBusy,
    });
    this.#leading.set(partition, leading);
  }
}
