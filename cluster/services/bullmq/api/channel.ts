/**
 * Sends the commands of a process for one tag, in order and each once. One batch is in flight, and
 * the commands that arrive meanwhile form the next.
 *
 * @module
 */
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { detached } from "../../../../kit/context.ts";
import { exponentialBackoffMs } from "../../../../kit/pure/backoff.ts";
import { Queue } from "../../../../kit/pure/queue.ts";
import { wordOf } from "../../../../kit/pure/words.ts";
import { pause, pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import { TOO_LARGE } from "../core/failures.ts";
import type { CommandResponse } from "../core/partition.ts";
import type { Link } from "./link.ts";
import { closedError, isMistake, isStopped, mayHaveRun, NoHostError } from "./request_errors.ts";

const MAX_BATCH_COMMANDS = 256;
/** Batches of this size take turns: the leader executes one while this process handles the other's results. */
const MIN_OVERLAP_COMMANDS = 16;
const MAX_BATCH_LENGTH = 128 * 1024;
const MAX_WAITING_LENGTH = 256 * 1024 * 1024;
/** The heap of a waiting command beside its text. */
const COMMAND_OVERHEAD_LENGTH = 300;
/** With a member's own retries, this stays within the five minutes for which leaders remember a batch. */
const MAX_RETRY_AGE_MS = 180_000;
const MAX_BACKOFF_MS = 1_000;
/** Takes the place of a command that was given up. The leader refuses it. */
const NO_COMMAND = "0";

/** The owner of commands. */
export interface Caller {
  /** Whether its commands wait for as long as an outage lasts. They must be safe to repeat. */
  readonly isPatient: boolean;
  /** Gets the cause while its patient commands are overdue. */
  report(error: unknown): void;
}

/** A command, until it is settled. */
export interface Pending {
  readonly text: string;
  readonly isRead: boolean;
  /** Whether no later write may share its batch. After a retry, a read is repeated behind those. */
  readonly precedesWrites: boolean;
  /** Whether it overtakes the waiting commands. */
  readonly isUrgent: boolean;
  readonly caller: Caller;
  readonly sinceMs: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  isSettled: boolean;
}

/** The outgoing commands of one tag, sent one batch at a time. */
export class Channel {
  readonly #link: () => Link;
  readonly #placement: string;
  #waiting = new Queue<Pending>();
  #waitingLength = 0;
  #sender: string | undefined;
  #sequence = 0;
  #isRunning = false;
  /** Whether the next batch leaves before the last one's results are handled. */
  #isOverlapping = false;

  constructor(link: () => Link, placement: string) {
    this.#link = link;
    this.#placement = placement;
  }

  get isIdle(): boolean {
    return !this.#isRunning;
  }

  /** @throws {ClusterError} `overloaded`, unless its caller is patient: workers bound their own commands. */
  add(pending: Pending): void {
    if (this.#waitingLength > MAX_WAITING_LENGTH && !pending.caller.isPatient) {
      const count = this.#waiting.size;
      throw new ClusterError(
        "overloaded",
        `Cannot use BullMQ as ${count} calls are waiting: await some before you start more`,
      );
    }
    if (pending.isUrgent) this.#waiting.insert(0, pending);
    else this.#waiting.push(pending);
    this.#waitingLength += pending.text.length + COMMAND_OVERHEAD_LENGTH;
    if (this.#isRunning) return;
    this.#isRunning = true;
    detached(() => void this.#run());
  }

  async #run(): Promise<void> {
    while (this.#waiting.size > 0) {
      let count = this.#waiting.size;
      if (!this.#isOverlapping) {
        // The handlers of the last batch's results add their commands in this turn.
        await this.#link().waiting(new Promise<void>((resolve) => this.#link().defer(resolve)));
        count = this.#waiting.size;
        if (count >= 2 * MIN_OVERLAP_COMMANDS) count /= 2;
      }
      this.#isOverlapping = false;
      let batch = this.#take(Math.min(count, MAX_BATCH_COMMANDS));
      try {
        for (let failures = 0; batch.length > 0; failures++) {
          batch = await this.#send(batch, failures);
        }
      } catch (error) {
        for (const { isSettled, reject } of batch) if (!isSettled) reject(error);
      }
    }
    this.#isRunning = false;
  }

  #take(count: number): Pending[] {
    const batch: Pending[] = [];
    let length = 0, takesWrites = true;
    while (
      this.#waiting.size > 0 && batch.length < count && length < MAX_BATCH_LENGTH
    ) {
      if (!takesWrites && !this.#waiting.at(0)!.isRead) break;
      const pending = this.#waiting.shift();
      this.#waitingLength -= pending.text.length + COMMAND_OVERHEAD_LENGTH;
      if (pending.isSettled) continue;
      batch.push(pending);
      length += pending.text.length;
      if (pending.precedesWrites) takesWrites = false;
    }
    return batch;
  }

  /**
   * Repeats a batch under its id while it may have run. Each command keeps its position, so the
   * response to any attempt fits.
   *
   * @returns The commands that need another batch.
   */
  async #send(batch: readonly Pending[], failures: number): Promise<Pending[]> {
    const isRead = batch.every(({ isRead }) => isRead);
    const sequence = ++this.#sequence;
    const first = this.#link();
    const startedMs = first.clock.now(), startedWallMs = first.wallMs();
    const sender = this.#sender ??= first.uniqueName();
    for (let isOpen = false;; failures++) {
      const link = this.#link();
      const startEnded = link.startEnded?.aborted === false ? link.startEnded : undefined;
      const text = `[${batch.map(({ text, isSettled }) => isSettled ? NO_COMMAND : text)}]`;
      try {
        const request = { kind: "batch", text, isRead, sender, sequence } as const;
        const responses = JSON.parse(await link.waiting(link.send(this.#placement, request)));
        return this.#settle(batch, responses);
      } catch (error) {
        isOpen ||= !isRead && mayHaveRun(error);
        this.#fail(batch, error, isOpen);
        if (batch.every(({ isSettled }) => isSettled)) return [];
        const backoffMs = exponentialBackoffMs(10, failures, MAX_BACKOFF_MS);
        await link.waiting(
          startEnded
            ? pauseAtMost(link.clock, backoffMs, startEnded)
            : pause(link.clock, backoffMs),
        );
        // The monotonic clock stands still while a machine sleeps.
        const ageMs = Math.max(link.clock.now() - startedMs, link.wallMs() - startedWallMs);
        if (isOpen && ageMs >= MAX_RETRY_AGE_MS) this.#fail(batch, error, true, true);
        const unsettled = batch.filter(({ isSettled }) => !isSettled);
        if (!isOpen || unsettled.length === 0) return unsettled;
      }
    }
  }

  /** @returns The commands that must be repeated: reads, and all that a full step has left. */
  #settle(batch: readonly Pending[], responses: readonly CommandResponse[]): Pending[] {
    const repeated = batch.filter(({ isSettled }, i) => !isSettled && responses[i] === null);
    this.#isOverlapping = repeated.length === 0 && this.#waiting.size >= MIN_OVERLAP_COMMANDS;
    if (!this.#isOverlapping) deliver(batch, responses);
    else {
      // The transport writes the next batch in the first of these turns.
      const { defer } = this.#link();
      defer(() => defer(() => deliver(batch, responses)));
    }
    return repeated;
  }

  /** Rejects the commands that wait no longer after a failed attempt. */
  #fail(batch: readonly Pending[], cause: unknown, isOpen: boolean, isFinal = false): void {
    const nowMs = this.#link().clock.now();
    const fail = (pending: Pending, isSent: boolean) => {
      if (pending.isSettled) return;
      if (isStopped(cause)) return pending.reject(closedError("the member or client", cause));
      // It could fail the next leader too.
      if (isSent && (cause as ClusterError).reason === "leaderFailed") return pending.reject(cause);
      if (!(isSent && isFinal) && !isMistake(cause) && nowMs - pending.sinceMs < CALL_TIMEOUT_MS) {
        return;
      }
      if (!pending.caller.isPatient) {
        return pending.reject(withOutcome(cause, isSent && isOpen && !pending.isRead));
      }
      pending.caller.report(cause);
      if (cause instanceof NoHostError) pending.reject(closedError("the member or client", cause));
    };
    for (const pending of batch) fail(pending, true);
    const waiting = this.#waiting;
    this.#waiting = new Queue();
    while (waiting.size > 0) {
      const pending = waiting.shift();
      fail(pending, false);
      if (!pending.isSettled) this.#waiting.push(pending);
      else this.#waitingLength -= pending.text.length + COMMAND_OVERHEAD_LENGTH;
    }
  }
}

function deliver(batch: readonly Pending[], responses: readonly CommandResponse[]): void {
  batch.forEach((pending, i) => {
    const response = responses[i];
    if (Array.isArray(response)) pending.resolve(response[0]);
    else if (response !== null) pending.reject(refusalOf(response as string, pending));
  });
}

function refusalOf(why: string, { text }: Pending): Error {
  if (why !== TOO_LARGE) return new TypeError(`Cannot use BullMQ as ${why}`);
  const [, queue] = JSON.parse(text) as [name: string, queue: string];
  return new ClusterError(
    "tooLarge",
    `Cannot use BullMQ's queue ${JSON.stringify(queue)} as ${why}`,
  );
}

function withOutcome(cause: unknown, isOpen: boolean): unknown {
  if (isMistake(cause) && !isOpen) return cause;
  const { reason = "unreachable", message = wordOf(cause) } = cause as Partial<ClusterError>;
  return new ClusterError(reason, message, { cause, outcome: isOpen ? "unknown" : "not-done" });
}
