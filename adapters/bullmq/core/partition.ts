/**
 * BullMQ's queues in one partition, as a pure state machine that the partition's leader evaluates.
 *
 * @module
 */
import { wordOf } from "../../../kit/pure/words.ts";
import type { Write } from "../../../store/core/change.ts";
import type { Entries, Table } from "../../../store/core/entries.ts";
import { BULLMQ } from "../../../store/core/keys.ts";
import { type Claimed, countClaimable } from "./claims.ts";
import { type Command, READS, WRITES } from "./commands.ts";
import { Listeners } from "./listeners.ts";
import type { Queue } from "./queue.ts";
import { QueueIndex } from "./queue_index.ts";
import {
  decodeListed,
  isListed,
  isName,
  KIND,
  MAX_HEADER_BYTES,
  MAX_NAME_LENGTH,
  parseEntryKey,
} from "./records.ts";
import { type LeaderState, type Moment, Transaction } from "./transaction.ts";

/** In units of reading one entry. */
const SLICE_WORK = 1_024;
/** Of an insertion, which in a long list misses the cache at each step of its search. */
const INDEX_WORK = 6;
/** From this length on, a response leaves out what its caller can ask for again. */
const FULL_RESPONSE_LENGTH = 4 * 1024 * 1024;
const MAX_RESULT_LENGTH = 32 * 1024 * 1024;
const ASK_AGAIN = "null";
const NOTHING_CLAIMED = "[{}]";
const JUST_MISSED = '[{"hasMissed":true}]';

/**
 * A command's part of a response: its result, or why it is invalid. `null`: the read must be repeated.
 * A response is the JSON of these, in the order of the batch.
 */
export type CommandResponse = readonly [result: unknown] | string | null;

/** What a batch did. */
export interface Step {
  readonly writes: readonly Write[];
  readonly response: string;
  /** The response to a retry, which the log stores. It has no reads, and no data of claimed jobs. */
  readonly storedResponse: string;
  readonly queues: readonly string[];
}

/** See the module. */
export class BullmqPartition implements LeaderState {
  readonly read: LeaderState["read"];
  readonly indexes: Map<string, QueueIndex> = new Map();
  readonly listeners: Listeners = new Listeners();
  lastOrder: number = 0;
  lastEventMs: number = 0;

  constructor(read: LeaderState["read"]) {
    this.read = read;
  }

  /**
   * Indexes the listed entries, which must not change meanwhile. It yields the work of each slice.
   *
   * Slots are roughly in the order of the lists and of memory, which makes this several times faster
   * than a scan. An expiry moves the last entry into a lower slot, so going down misses none.
   */
  *load(entries: Entries): Generator<number> {
    const table = entries.tableOf(BULLMQ);
    for (let end = table?.size ?? 0; end > 0; end = Math.min(end, table!.size)) {
      let work = 0;
      while (end > 0 && work < SLICE_WORK) work += this.#index(table!, --end) ? 1 + INDEX_WORK : 1;
      yield work;
    }
  }

  /** A queue as it is at the end of the log, only for reading. */
  view(queue: string, now: Moment): Queue {
    return new Transaction(this, now).queue(queue);
  }

  /**
   * Executes the commands of a batch in order. The writes must be appended.
   *
   * @param onError Gets what a command threw, which is a bug. The indexes still match the writes.
   */
  step(batch: string, now: Moment, mayWrite: boolean, onError: (error: unknown) => void): Step {
    const transaction = new Transaction(this, now);
    const commands = commandsOf(batch);
    const responses: string[] = [], stored: string[] = [];
    let length = 0;
    for (const sent of commands) {
      let full: string, brief: string;
      try {
        [full, brief] = execute(transaction, sent, mayWrite, length >= FULL_RESPONSE_LENGTH);
      } catch (error) {
        onError(error);
        full = brief = JSON.stringify(`it failed in its leader: ${wordOf(error)}`);
      }
      length += full.length;
      responses.push(full);
      stored.push(brief);
    }
    for (let at = 0; (at = responses.indexOf(NOTHING_CLAIMED, at)) >= 0; at++) {
      const [type, queue] = commands[at] as [string, string];
      if (type === "claim" && countClaimable(transaction.queue(queue)) > 0) {
        responses[at] = JUST_MISSED;
      }
    }
    return {
      writes: transaction.commit(),
      response: `[${responses}]`,
      storedResponse: `[${stored}]`,
      queues: [...transaction.queues.keys()],
    };
  }

  /** @returns Whether the entry is listed. */
  #index(table: Table, slot: number): boolean {
    const { queue, kind, name } = parseEntryKey(table.keyAt(slot));
    if (!isListed(kind)) return false;
    const entry = decodeListed(table.textAt(slot, MAX_HEADER_BYTES));
    let index = this.indexes.get(queue);
    if (index === undefined) this.indexes.set(queue, index = new QueueIndex());
    index.load(kind, name, entry);
    this.lastOrder = Math.max(this.lastOrder, Math.abs(entry.order));
    if (kind === KIND.events) this.lastEventMs = Math.max(this.lastEventMs, entry.score);
    return true;
  }
}

function commandsOf(batch: string): readonly unknown[] {
  try {
    const commands = JSON.parse(batch);
    return Array.isArray(commands) ? commands : [];
  } catch {
    return [];
  }
}

function execute(
  transaction: Transaction,
  sent: unknown,
  mayWrite: boolean,
  isResponseFull: boolean,
): [full: string, brief: string] {
  const [type, queue, ...args] = Array.isArray(sent) ? sent : [];
  const read = find(READS, type);
  const command = read ?? (mayWrite ? find(WRITES, type) : undefined);
  if (command === undefined) return refuse("its leader does not know it: upgrade all members");
  if (!isName(queue) || !command.accepts(args)) {
    return refuse(
      `an argument is invalid: numbers must be finite, and names and ids must be strings of at most ${MAX_NAME_LENGTH} characters without NUL`,
    );
  }
  if (read !== undefined && isResponseFull) return [ASK_AGAIN, ASK_AGAIN];
  const result = command.run(transaction.queue(queue), ...args as never);
  if (read === undefined && (result as Claimed | null)?.job !== undefined) {
    const brief = JSON.stringify([{ id: (result as Claimed).id }]);
    return [isResponseFull ? brief : JSON.stringify([result]), brief];
  }
  const full = JSON.stringify([result]);
  if (read === undefined) return [full, full];
  return full.length > MAX_RESULT_LENGTH
    ? [refuse("its result exceeds 32 MiB: read a smaller range")[0], ASK_AGAIN]
    : [full, ASK_AGAIN];
}

function find(commands: Readonly<Record<string, Command>>, type: unknown): Command | undefined {
  return typeof type === "string" && Object.hasOwn(commands, type) ? commands[type] : undefined;
}

function refuse(why: string): [string, string] {
  return [JSON.stringify(why), JSON.stringify(why)];
}
