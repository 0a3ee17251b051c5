/**
 * Waits for the end of a task. The caller reads its outcome with a query, which reveals only what is
 * committed; in between, a long poll at the leader tells it when to read again.
 *
 * @module
 */
import { memberOf } from "../../../coordination/core/state.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { pause, within } from "../../../../kit/scheduling/clock_waits.ts";
import { isOutage } from "../../../coordination/errors.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import type { Write } from "../../../store/core/change.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import { Timeouts } from "../../../../kit/scheduling/timeouts.ts";
import type { TaskOutcome } from "../core/commands.ts";
import { stateKey } from "../core/records.ts";
import { policiesOf } from "./policies.ts";
import { sendQuery } from "./send.ts";

const MAX_WAITERS = 65_536;
const RETRY_MS = 250;

/** A task and its partition. */
export interface TaskAddress {
  readonly partition: number;
  readonly queue: string;
  readonly name: string;
}

/**
 * A long poll at a task's leader. It responds once the task is gone or has failed permanently, and
 * after one lease period at the latest. `false` tells the caller to pause before it retries.
 */
export const ENDED: Method<TaskAddress, boolean> = jsonMethod("queue.ended", "control");

/** Reads until the task has ended or `maxWaitMs` has passed. Without that limit, it waits through outages. */
export async function outcomeOf(
  context: StoreContext,
  task: TaskAddress,
  signal: AbortSignal,
  maxWaitMs: number = Infinity,
): Promise<TaskOutcome> {
  const { partition, queue, name } = task;
  const { clock, rpc } = context;
  for (const untilMs = clock.now() + maxWaitMs;;) {
    const query = { type: "result", queue, name } as const;
    const read = await sendQuery<TaskOutcome>(context, partition, query, signal).catch(
      async (error) => {
        if (maxWaitMs < Infinity || !isOutage(error)) throw error;
        await pause(clock, RETRY_MS, signal);
        return ["pending"] as const;
      },
    );
    // A partition that has never had data evaluates no query.
    const outcome: TaskOutcome = read ??
      [policiesOf(context).recordOf(queue)?.policy.keepResultMs ? "unknown" : "notKept"];
    if (outcome[0] === "notKept" && await mayBeReclaimed(context, task, signal)) return ["unknown"];
    const leftMs = untilMs - clock.now();
    if (outcome[0] !== "pending" || leftMs < 1) return outcome;
    const { state } = context;
    const leader = memberOf(state, state.partitions[partition]!.leader?.member ?? "");
    const ended = Promise.resolve(leader ? rpc.request(leader.addr, ENDED, task) : false)
      .catch(() => false);
    const isServed = await (leftMs < Infinity ? within(clock, leftMs, ended) : ended);
    if (isServed === false) await pause(clock, RETRY_MS, signal);
  }
}

/** An expired result leaves its queue empty, after which the policy that kept it can be reclaimed. */
async function mayBeReclaimed(
  context: StoreContext,
  { partition, queue, name }: TaskAddress,
  signal: AbortSignal,
): Promise<boolean> {
  return context.state.hasReclaimed === true && policiesOf(context).recordOf(queue) === undefined &&
    await sendQuery(context, partition, { type: "get", queue, name }, signal) === undefined;
}

interface Waiters {
  readonly hasEnded: () => boolean;
  readonly responses: Set<() => void>;
}

/** Holds the long polls of {@link ENDED} at a leader. */
export class ResultWaiters {
  readonly #timeouts: Timeouts;
  readonly #timeoutMs: number;
  /**
   * The polls by the storage key of their task's state, since every end of a task writes that key.
   */
  readonly #waiters = new Map<string, Waiters>();
  #size = 0;

  constructor(clock: Clock, timeoutMs: number) {
    this.#timeouts = new Timeouts(clock);
    this.#timeoutMs = timeoutMs;
  }

  wait({ queue, name }: TaskAddress, hasEnded: () => boolean): boolean | Promise<boolean> {
    if (hasEnded()) return true;
    if (this.#size >= MAX_WAITERS) return false;
    const key = stateKey(queue, name);
    const responses = this.#waiters.get(key)?.responses ?? new Set();
    this.#waiters.set(key, { hasEnded, responses });
    this.#size++;
    return new Promise((resolve) => {
      const respond = () => {
        cancel();
        this.#size--;
        if (responses.delete(respond) && responses.size === 0) this.#waiters.delete(key);
        resolve(true);
      };
      const cancel = this.#timeouts.add(this.#timeoutMs, respond);
      responses.add(respond);
    });
  }

  /**
   * Responds to the polls whose tasks a command has ended. Call it with the writes of each command.
   */
  written(writes: readonly Write[]): void {
    if (this.#size > 0) { for (const [key] of writes) this.#check(key); }
  }

  /**
   * Checks all polls. Call it when a leadership has ended, so that they move to the next leader.
   */
  checkAll(): void {
    for (const key of this.#waiters.keys()) this.#check(key);
  }

  close(): void {
    this.#timeouts.close();
  }

  #check(key: string): void {
    const waiters = this.#waiters.get(key);
    if (waiters?.hasEnded()) { for (const respond of waiters.responses) respond(); }
  }
}
