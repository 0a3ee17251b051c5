/**
 * BullMQ's queues in one partition, as a pure state machine that the partition's leader evaluates.
 *
 * @module
 */
import { InvariantError } from "../../../../kit/pure/assert.ts";
import { wordOf } from "../../../../kit/pure/words.ts";
import type { Write } from "../../../store/core/change.ts";
import type { Entries, Table } from "../../../store/core/replica/entries.ts";
import { BULLMQ } from "../../../store/core/keys.ts";
import { type Claimed, countClaimable } from "./claims.ts";
import { type Command, READS, WRITES } from "./commands.ts";
import { dropSurplusEvents, maxEventBytes } from "./event_budget.ts";
import { countEvents, isPlaceholder } from "./event_stream.ts";
import { TOO_LARGE } from "./failures.ts";
import { Listeners } from "./listeners.ts";
import type { Queue } from "./queue.ts";
import { QueueIndex } from "./queue_index.ts";
import { MAX_RESULT_LENGTH } from "./reads.ts";
import {
  decodeListed,
  isListed,
  isName,
  KIND,
  MAX_HEADER_BYTES,
  MAX_NAME_LENGTH,
  parseEntryKey,
} from "./records.ts";
import { type LeaderState, type Moment, Transaction, UNFINISHED } from "./transaction.ts";

/** In units of reading one entry. */
const SLICE_WORK = 1_024;
/** Of an insertion, which in a long list misses the cache at each step of its search. */
const INDEX_WORK = 6;
/** From this length on, a response leaves out what its caller can ask for again. */
const FULL_RESPONSE_LENGTH = 4 * 1024 * 1024;
/** How often a step trims the events of all queues, and not only of its own. */
const SWEEP_INTERVAL_MS = 250;
/** A job joins fields of several commands. At three bytes a character, a full response with it fits a message. */
const MAX_JOB_LENGTH = 48 * 1024 * 1024;
const ASK_AGAIN = "null";
const NOTHING_CLAIMED = "[{}]";
const JUST_MISSED = '[{"hasMissed":true}]';

/**
 * A command's part of a response: its result, or why it is invalid. `null`: it must be repeated.
 * A response is the JSON of these, in the order of the batch.
 */
export type CommandResponse = readonly [result: unknown] | string | null;

/** A command's part of the response, and of the stored one. */
type Responses = readonly [full: string, brief: string];

/** What a batch did. */
export interface Step {
  readonly writes: readonly Write[];
  readonly response: string;
  /** The response to a retry, which the log stores. It has no reads, and no data of claimed jobs. */
  readonly storedResponse: string;
  readonly queues: readonly string[];
}

/** Options of {@link BullmqPartition.step}. */
export interface StepOptions {
  readonly mayWrite: boolean;
  /** Whether only the first command runs. */
  readonly isSingle?: boolean;
  /** Gets what a command threw, which is a bug. The indexes still match the writes. */
  readonly onError: (error: unknown) => void;
}

/** Evaluates BullMQ's commands against the queues of one partition. */
export class BullmqPartition implements LeaderState {
  readonly read: LeaderState["read"];
  readonly indexes: Map<string, QueueIndex> = new Map();
  readonly listeners: Listeners = new Listeners();
  lastOrder: number = 0;
  lastEventMs: number = 0;
  eventBytes: number = 0;
  #sweepDueMs = -Infinity;
  /** The commands in the last batch, and how many of them have begun. */
  #last = { commands: 0, executed: 0 };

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

  /** Whether a step without commands may free memory. */
  hasSurplusEvents({ memory }: Moment): boolean {
    return this.eventBytes > maxEventBytes(memory);
  }

  /**
   * Executes the commands of a batch in order, until the step is full. Their sender repeats the rest.
   * Unless the writes are appended, this object is of no further use.
   *
   * @throws {InvariantError} When its indexes cannot be trusted.
   */
  step(batch: string, now: Moment, { mayWrite, isSingle, onError }: StepOptions): Step {
    const transaction = new Transaction(this, now);
    const commands = commandsOf(batch);
    const responses: string[] = [], stored: string[] = [];
    this.#last = { commands: commands.length, executed: 0 };
    let length = 0;
    for (const sent of commands) {
      let response: Responses | undefined;
      try {
        this.#last.executed++;
        response = execute(transaction, sent, mayWrite, length >= FULL_RESPONSE_LENGTH);
      } catch (error) {
        if (mayWrite && error instanceof InvariantError) throw error;
        onError(error);
        response = refuse(describeBug(error));
      }
      if (response === undefined) break;
      length += response[0].length;
      responses.push(response[0]);
      stored.push(response[1]);
      if (isSingle || !transaction.hasRoom) break;
    }
    while (responses.length < commands.length) {
      responses.push(ASK_AGAIN);
      stored.push(ASK_AGAIN);
    }
    if (mayWrite && this.hasSurplusEvents(now)) {
      const isSweep = commands.length === 0 || now.lockMs >= this.#sweepDueMs;
      if (isSweep) this.#sweepDueMs = now.lockMs + SWEEP_INTERVAL_MS;
      dropSurplusEvents(transaction, (isSweep ? this.indexes : transaction.queues).keys());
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

  /**
   * Ends the last step without its writes. A command fails only if it has run alone.
   *
   * @returns The response, and how many of the sender's commands must now run singly.
   */
  abort(thrown: { readonly error: unknown } | undefined): { response: string; singles: number } {
    const { commands, executed } = this.#last;
    const responses = Array<CommandResponse>(commands).fill(null);
    if (executed === 1) responses[0] = thrown ? describeBug(thrown.error) : TOO_LARGE;
    return { response: JSON.stringify(responses), singles: executed > 1 ? executed : 0 };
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
    if (kind !== KIND.events) return true;
    this.lastEventMs = Math.max(this.lastEventMs, entry.score);
    if (!isPlaceholder({ id: name, ...entry })) countEvents(this, index, name, table.bytesAt(slot));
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

/** `undefined`: the command is unfinished. */
function execute(
  transaction: Transaction,
  sent: unknown,
  mayWrite: boolean,
  isResponseFull: boolean,
): Responses | undefined {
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
  if (result === UNFINISHED) return undefined;
  if (read === undefined && (result as Claimed | null)?.job !== undefined) {
    const brief = JSON.stringify([{ id: (result as Claimed).id }]);
    return [isResponseFull ? brief : JSON.stringify([result]), brief];
  }
  const full = JSON.stringify([result]);
  if (read === undefined) return [full, full];
  return full.length > (type === "job" ? MAX_JOB_LENGTH : MAX_RESULT_LENGTH)
    ? [refuse("its result exceeds 32 MiB: read a smaller range")[0], ASK_AGAIN]
    : [full, ASK_AGAIN];
}

function find(commands: Readonly<Record<string, Command>>, type: unknown): Command | undefined {
  return typeof type === "string" && Object.hasOwn(commands, type) ? commands[type] : undefined;
}

function describeBug(error: unknown): string {
  return `it failed in its leader: ${wordOf(error)}`;
}

function refuse(why: string): Responses {
  return [JSON.stringify(why), JSON.stringify(why)];
}

const ADDING_COMMANDS: readonly unknown[] = ["addJobs", "addFlow", "copyJobs", "upsertScheduler"];

/** Whether a batch has a command that adds a job. */
export function addsJobs(batch: string): boolean {
  return commandsOf(batch).some((sent) => Array.isArray(sent) && ADDING_COMMANDS.includes(sent[0]));
}
