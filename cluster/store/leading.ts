/**
 * One reign over one partition, with its clock and its network.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Command } from "../core/commands.ts";
import type { Answer, Append, Change, CopyId, Fill, Piece, Table } from "./core/change.ts";
import type { Copy } from "./core/copy.ts";
import type { Operation, Result } from "./core/operation.ts";
import { Reign, type ReignEffect } from "./core/reign.ts";
import { fillCopy } from "./filling.ts";
import type { LedData, Refusal } from "./led_data.ts";
import { partsOf } from "./tables.ts";

/** Options of {@link Leading}. */
export interface LeadingOptions {
  readonly partition: number;
  readonly copy: Copy;
  readonly table: Table;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leaseMs: number;
  /** Bytes of confirmed changes that are kept. */
  readonly keptBytes: () => number;
  /** Asks the member that has a copy. `number`: it must know the table of this commit. */
  readonly ask: (to: CopyId, message: Append | Fill | Piece, number: number) => Promise<Answer>;
  readonly commit: (command: Command) => Promise<boolean>;
  /** Whether this member leads at this moment. */
  readonly holds: () => boolean;
}

/** Bytes of changes that are not confirmed, at most. */
const MOST_WAITING_BYTES = 32 * 1024 * 1024;

const elsewhere: Result = Object.freeze({ type: "elsewhere" });

/** Leads one partition's copies. */
export class Leading implements LedData {
  readonly isFull: boolean = false;
  readonly #options: LeadingOptions;
  readonly #reign: Reign;
  /** Copies that are being asked, and whether there is more to say by now. */
  readonly #busy = new Map<CopyId, boolean>();
  /** Who waits for a position to be confirmed. */
  readonly #waiting = new Map<number, ((confirmed: boolean) => void)[]>();
  /** The last change of a key that is not confirmed yet. */
  readonly #unconfirmed = new Map<string, number>();
  /** Requests whose change is not confirmed yet. */
  readonly #requests = new Map<string, number>();
  readonly #asked = new Set<string>();
  #waitingBytes = 0;
  #closed = false;
  #cancel: () => void = () => {};

  constructor(options: LeadingOptions) {
    this.#options = options;
    const { copy, table, clock, leaseMs } = options;
    this.#reign = new Reign(copy, table, clock.now(), leaseMs * 1.2);
    this.#beat();
  }

  get token(): number {
    return this.#reign.number;
  }

  get copy(): Copy {
    return this.#reign.copy;
  }

  /** Whether confirmed values may be read here. */
  get ready(): boolean {
    return !this.#closed && this.#reign.ready && this.#options.holds();
  }

  /** Carries out what somebody asks for. */
  async serve(operation: Operation): Promise<Result> {
    if (!this.#reign.ready) await this.#confirmed(this.copy.last);
    if (!this.ready) return elsewhere;
    if (operation.type === "get") return this.#value(operation.key);
    const { by } = operation;
    const known = by && this.copy.writers.answerOf(by);
    if (known === "over") return elsewhere; // its writer gave it up
    if (known !== undefined) return { type: "done", ...known };
    const underWay = by && this.#requests.get(requestKey(by));
    if (underWay !== undefined) return await this.#outcome(underWay, by!);
    return operation.type === "look"
      ? await this.#look(operation.key)
      : await this.#write(operation);
  }

  get(key: string): string | undefined {
    return this.copy.get(key)?.text;
  }

  entries(group: string): readonly (readonly [name: string, text: string])[] {
    return this.copy.keys(group).map((key) => [key.slice(group.length), this.get(key)!]);
  }

  append(sets: Change["sets"]): Promise<boolean> | Refusal {
    if (!this.ready) return "elsewhere";
    this.#reign.append(sets, undefined, this.#options.clock.now());
    this.#settle();
    this.#sendAll();
    return this.settled();
  }

  settled(): Promise<boolean> {
    return this.#confirmed(this.copy.last);
  }

  /** The table has changed. */
  update(table: Table): void {
    this.#told(this.#reign.update(table));
    this.#sendAll();
  }

  /** Ends the reign here. */
  close(): void {
    this.#closed = true;
    this.#cancel();
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    for (const told of waiting) for (const tell of told) tell(false);
  }

  #value(key: string): Result {
    const { text = null, position = 0 } = this.copy.get(key) ?? {};
    return { type: "value", text, position };
  }

  /** A value after what was under way when it was asked for: a write on condition of it has a chance then. */
  async #look(key: string): Promise<Result> {
    const position = this.#unconfirmed.get(key);
    if (position !== undefined) await this.#confirmed(position);
    return this.ready ? this.#value(key) : elsewhere;
  }

  async #write(
    { sets, by, on, hurry }: Extract<Operation, { readonly type: "write" }>,
  ): Promise<Result> {
    const [key] = sets[0]!;
    const latest = this.#unconfirmed.get(key) ?? this.copy.get(key)?.position ?? 0;
    if (on !== undefined && on !== latest) return await this.#look(key);
    if (this.#waitingBytes > MOST_WAITING_BYTES) return { type: "overloaded" };
    const { position } = this.#reign.append(sets, by, this.#options.clock.now());
    for (const [one] of sets) this.#unconfirmed.set(one, position);
    this.#requests.set(requestKey(by), position);
    this.#waitingBytes += bytesOf(sets);
    this.#settle();
    this.#sendAll();
    return hurry === true ? { type: "done", text: sets[0]![1] } : await this.#outcome(position, by);
  }

  async #outcome(position: number, by: NonNullable<Change["by"]>): Promise<Result> {
    if (!await this.#confirmed(position)) return { type: "elsewhere", heard: true };
    const known = this.copy.writers.answerOf(by);
    return typeof known === "object" ? { type: "done", ...known } : elsewhere;
  }

  #confirmed(position: number): Promise<boolean> {
    if (position <= this.copy.done) return Promise.resolve(true);
    if (this.#closed) return Promise.resolve(false);
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(position);
      if (waiting === undefined) this.#waiting.set(position, [resolve]);
      else waiting.push(resolve);
    });
  }

  #settle(): void {
    if (!this.#closed) this.#told(this.#reign.settle());
  }

  #told(changes: readonly Change[]): void {
    for (const { position, by, sets } of changes) {
      for (const [key] of sets) {
        if (this.#unconfirmed.get(key) === position) this.#unconfirmed.delete(key);
      }
      if (by !== undefined && this.#requests.delete(requestKey(by))) {
        this.#waitingBytes -= bytesOf(sets);
      }
      const waiting = this.#waiting.get(position);
      if (waiting === undefined) continue;
      this.#waiting.delete(position);
      for (const tell of waiting) tell(true);
    }
    const { copy, neededFrom } = this.#reign;
    copy.forget(this.#options.keptBytes(), neededFrom);
  }

  /** Says now and then that it leads, and looks who is silent. */
  #beat(): void {
    const { clock, leaseMs, holds } = this.#options;
    this.#cancel = clock.setTimer(leaseMs / 4, () => this.#beat());
    if (!holds()) return;
    this.#perform(this.#reign.look(clock.now()));
    for (const copy of this.#reign.others) if (this.#reign.isOwedWord(copy)) this.#send(copy);
  }

  #sendAll(): void {
    for (const copy of this.#reign.others) if (this.#reign.lags(copy)) this.#send(copy);
  }

  /** One message at a time goes to each copy; what comes meanwhile goes together. */
  #send(to: CopyId): void {
    if (this.#closed || !this.#options.holds()) return;
    if (this.#busy.has(to)) return void this.#busy.set(to, true);
    this.#busy.set(to, false);
    const { ask, clock } = this.#options;
    const reign = this.#reign;
    const message = reign.messageFor(to, clock.now());
    ask(to, message, reign.tableNumber).then((answer) => {
      if (this.#closed) return false;
      this.#perform(reign.answered(message, answer, clock.now()));
      this.#settle();
      return answer.type === "has";
    }, () => false).then((heard) => {
      const more = this.#busy.get(to);
      this.#busy.delete(to);
      if (more === true || (heard && reign.lags(to))) this.#send(to);
    });
  }

  #perform(effects: readonly ReignEffect[]): void {
    for (const effect of effects) {
      if (effect.type === "fill") void this.#fill(effect.fill);
      else if (effect.type === "deposed") this.close();
      else void this.#commit(effect);
    }
  }

  async #fill(fill: Fill): Promise<void> {
    const { ask, clock, logger, partition } = this.#options;
    const reign = this.#reign;
    try {
      await fillCopy(this.copy, fill, async (message) => {
        if (this.#closed) throw new Error("another member leads by now");
        const answer = await ask(fill.to, message, reign.tableNumber);
        if (answer.type !== "has") throw new Error(`the copy is ${answer.type}`);
        reign.filling(fill.to, clock.now());
      });
      this.#send(fill.to);
    } catch (error) {
      logger.debug("a copy was not filled; it is tried again", { partition, to: fill.to, error });
    }
  }

  /** Has what the reign found out committed, once. */
  async #commit(effect: Extract<ReignEffect, { readonly number: number }>): Promise<void> {
    const key = JSON.stringify(effect);
    if (this.#asked.has(key)) return;
    this.#asked.add(key);
    const { partition, commit } = this.#options;
    await commit(commandOf(partition, effect, this.#reign.members)).catch(() => false);
    this.#asked.delete(key);
  }
}

function commandOf(
  partition: number,
  effect: Extract<ReignEffect, { readonly number: number }>,
  { synced, behind }: Reign["members"],
): Command {
  const { type, number: on } = effect;
  if (type === "renumber") return { type: "assign", changes: [{ partition, on }], atMs: 0 };
  const [member, added] = partsOf(effect.copy);
  if (type === "promote") return { type: "copied", member, copies: [[partition, added]], on };
  const others = synced.filter((one) => one !== member);
  const change = type === "demote"
    ? { synced: others, behind: [member, ...behind], silent: true as const }
    : { synced: others, gone: true as const };
  return { type: "assign", changes: [{ partition, on, ...change }], atMs: 0 };
}

function requestKey([writer, number]: NonNullable<Change["by"]>): string {
  return `${number} ${writer}`;
}

function bytesOf(sets: Change["sets"]): number {
  return sets.reduce((sum, [key, text]) => sum + key.length + (text?.length ?? 0), 64);
}
