/**
 * One reign over one partition, with its clock, its disk and its network.
 *
 * @module
 */
import type { Clock } from "../kit/clock.ts";
import type { Logger } from "../kit/logger.ts";
import { nameOf } from "../coordination/core/state.ts";
import type { Commits } from "./commits.ts";
import type { Copies, HeldCopy } from "./copies.ts";
import {
  type Answer,
  type Append,
  type Change,
  compareAttempts,
  type CopyId,
  type Fill,
  type Piece,
  type Table,
} from "./core/change.ts";
import type { ReignEffect } from "./core/follower.ts";
import { Reign } from "./core/reign.ts";
import { fillCopy } from "./filling.ts";
import type { Transfer } from "./transfer.ts";

/** What a reign needs of its member. */
export interface ReplicationOptions {
  readonly partition: number;
  readonly held: HeldCopy;
  readonly table: Table;
  readonly copies: Copies;
  readonly commits: Commits;
  readonly transfers: Set<Transfer>;
  readonly clock: Clock;
  readonly defer: (act: () => void) => void;
  readonly logger: Logger;
  readonly leaseMs: number;
  /** Asks the member that has a copy. `number`: it must know the table of this commit. */
  readonly ask: (to: CopyId, message: Append | Fill | Piece, number: number) => Promise<Answer>;
  /** Whether this member leads at this moment. */
  readonly holds: () => boolean;
  /** Whether this member holds as much as it may. */
  readonly isFull: () => boolean;
  /** Whether writes go on, and no member waits to end. */
  readonly isBusy: () => boolean;
}

/** What a {@link Replication} tells. */
export interface ReplicationEvents {
  readonly confirmed: (changes: readonly Change[]) => void;
  readonly ended: () => void;
}

/** Brings the changes of a reign to all copies. */
export class Replication {
  readonly #options: ReplicationOptions;
  readonly #events: ReplicationEvents;
  readonly reign: Reign;
  /** Copies whose members hold as much as they may. */
  readonly full: Set<CopyId> = new Set();
  /** One message at a time goes to each copy; what comes meanwhile goes together. */
  readonly #asked = new Set<CopyId>();
  /** Copies that took nothing: they are asked again with the next beat, not with every write. */
  readonly #resting = new Set<CopyId>();
  #saving = 0;
  #isDue = false;
  closed: boolean = false;

  constructor(options: ReplicationOptions, events: ReplicationEvents) {
    this.#options = options;
    this.#events = events;
    const { held, table, clock, leaseMs } = options;
    this.reign = new Reign(held.copy, table, clock.now(), leaseMs * 1.2);
    this.sendSoon();
  }

  /** The table has changed. */
  update(table: Table): void {
    this.#events.confirmed(this.reign.update(table));
    for (const copy of this.full) if (!table.synced.includes(copy)) this.full.delete(copy);
    this.beat();
  }

  /** Says that it leads to whoever has to hear it, and looks who is silent. */
  beat(): void {
    if (this.closed || !this.#options.holds()) return this.close();
    this.#resting.clear();
    for (const copy of this.reign.others) {
      if (this.reign.isOwedWord(copy) || this.full.has(copy)) this.#send(copy);
    }
    this.#perform(this.reign.look(this.#options.clock.now()));
  }

  /** Sends and saves what was appended, together with all else of this turn. */
  sendSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.defer(this.#sendAll);
  }

  close(): void {
    this.closed = true;
    this.#events.ended();
  }

  readonly #sendAll = (): void => {
    const { reign } = this;
    const { clock, copies } = this.#options;
    const { last } = reign.copy;
    this.#isDue = false;
    if (this.closed) return;
    for (const copy of reign.others) if (reign.lags(copy)) this.#send(copy);
    if (reign.table.down.length > 0) this.#perform(reign.look(clock.now()));
    if (copies.journal === undefined || last === this.#saving) return this.#settle();
    this.#saving = last;
    void copies.journal.synced().then(() => {
      reign.saved = Math.max(reign.saved, last);
      this.#settle();
    });
  };

  #settle(): void {
    const changes = this.closed ? [] : this.reign.settle();
    if (changes.length === 0) return;
    const { copies, held, clock } = this.#options;
    this.#events.confirmed(changes);
    copies.forget(held, held.isMissed ? this.reign.neededFrom(clock.now()) : Infinity);
  }

  #send(to: CopyId): void {
    if (this.closed || this.#asked.has(to) || this.#resting.has(to)) return;
    const { ask, clock } = this.#options;
    const { reign } = this;
    const message = reign.messageFor(to, clock.now());
    if (!message.synced && reign.table.down.includes(to)) return void this.#resting.add(to);
    this.#asked.add(to);
    ask(to, message, reign.table.number).then((answer) => this.#answered(message, answer), () => {
      this.#asked.delete(to);
      this.#resting.add(to);
    });
  }

  #answered(message: Append, answer: Answer): void {
    const { to } = message;
    this.#asked.delete(to);
    if (this.closed) return;
    const before = this.reign.sentTo(to);
    this.#perform(this.reign.answered(message, answer, this.#options.clock.now()));
    this.#settle();
    if (answer.type !== "has") return void this.#resting.add(to);
    if (answer.full && message.synced) this.full.add(to);
    else if (this.full.size > 0) this.full.delete(to);
    if (message.changes.length > 0 && this.reign.sentTo(to) === before) this.#resting.add(to);
    else if (this.reign.lags(to)) this.sendSoon();
  }

  #perform(effects: readonly ReignEffect[]): void {
    const { commits, partition } = this.#options;
    for (const effect of effects) {
      if (effect.type === "fill") void this.#fill(effect.fill);
      else if (effect.type === "deposed") this.close();
      else commits.add(partition, effect, this.reign.table);
    }
  }

  async #fill(fill: Fill): Promise<void> {
    const { ask, clock, logger, partition, isBusy, transfers } = this.#options;
    const { reign } = this;
    const { to } = fill;
    const totalEntries = reign.copy.entries.size;
    const transfer = { partition, to: nameOf(to), bytes: 0, entries: 0, totalEntries };
    transfers.add(transfer);
    const send = async (message: Fill | Piece) => {
      if (this.closed) throw new Error("another member leads by now");
      const answer = await ask(to, message, reign.table.number);
      if (answer.type !== "has") throw new Error(`the copy is ${answer.type}`);
      if (compareAttempts(answer.attempt, fill.attempt) !== 0) throw new Error("it began anew");
      reign.filling(fill, true, clock.now());
      this.#resting.delete(to);
      if (message.type === "fill") return;
      transfer.entries += message.entries.length;
      for (const [key, text] of message.entries) transfer.bytes += key.length + text.length;
    };
    const givesWay = () => {
      const { synced, down, floor } = reign.table;
      return isBusy() && synced.length - down.length >= floor;
    };
    try {
      await fillCopy(reign.copy, fill, { clock, givesWay, send });
      this.#send(to);
    } catch (error) {
      reign.filling(fill, false, clock.now());
      logger.debug("a copy was not filled; it is tried again", { partition, to, error });
    } finally {
      transfers.delete(transfer);
    }
  }
}
