/**
 * What one `Queue`, `Worker`, `QueueEvents` or `FlowProducer` has open: its commands and its long poll.
 *
 * @module
 */
import { ClusterError } from "../../../coordination/errors.ts";
import { pauseAtMost, within } from "../../../../kit/scheduling/clock_waits.ts";
import type { ArgumentsOf, Reads, ResultOf, Writes } from "../core/commands.ts";
import { placementOf } from "../core/records.ts";
import type { Wait, Wakeup } from "../engine/method.ts";
import { type Caller, Channel, type Pending } from "./channel.ts";
import type { Link } from "./link.ts";
import { closedError, isStopped, NoHostError } from "./request_errors.ts";

/** BullMQ has turned a `Buffer` into JSON, which a command quotes again. */
const BUFFER_AS_JSON = '\\"type\\":\\"Buffer\\"';

const MAX_COMMAND_LENGTH = 8 * 1024 * 1024;
/** Below a client's timeout. */
const MAX_POLL_MS = 2_500;
const POLL_RETRY_MS = 100;
const CLOSE_TIMEOUT_MS = 1_000;
const REPORT_INTERVAL_MS = 30_000;
/** Idle channels are dropped beyond this number. */
const MAX_CHANNELS = 1_024;

/** Listed again, so that a client need not load the commands. */
const READS: Readonly<Record<keyof Reads, true>> = {
  job: true,
  counts: true,
  priorityCounts: true,
  range: true,
  copied: true,
  children: true,
  logs: true,
  metrics: true,
  meta: true,
  isMaxed: true,
  limiter: true,
  holder: true,
  scheduler: true,
  renewLocks: true,
  announce: true,
  leave: true,
  listeners: true,
};

export type Commands = Reads & Writes;

/** The channels that all backends of one factory share, so that their commands keep their order. */
export class Channels {
  readonly link: () => Link;
  readonly #byPlacement = new Map<string, Channel>();
  #deferred: (() => void)[] | undefined;

  /** @param isLazy Whether the first command starts the member or client. */
  constructor(link: () => Link, isLazy: boolean = false) {
    this.link = link;
    if (isLazy) this.#deferred = [];
  }

  /** Calls `send` just before the command that starts the member or client. `false`: there will be none. */
  deferUntilFirstUse(send: () => void): boolean {
    return this.#deferred?.push(send) !== undefined;
  }

  of(queue: string): Channel {
    const deferred = this.#deferred;
    this.#deferred = undefined;
    deferred?.forEach((send) => send());
    const placement = placementOf(queue);
    let channel = this.#byPlacement.get(placement);
    if (channel !== undefined) return channel;
    if (this.#byPlacement.size % MAX_CHANNELS === 0) {
      for (const [key, { isIdle }] of this.#byPlacement) if (isIdle) this.#byPlacement.delete(key);
    }
    this.#byPlacement.set(placement, channel = new Channel(this.link, placement));
    return channel;
  }
}

/** Carries the commands and the long poll of one BullMQ object. */
export class Connection implements Caller {
  readonly link: () => Link;
  readonly isPatient: boolean;
  isClosed: boolean = false;
  readonly channels: Channels;
  readonly #onError: (error: unknown) => void;
  readonly #pending = new Map<Pending, Promise<unknown>>();
  #interrupt: (() => void) | undefined;
  #reportedMs = -Infinity;

  constructor(channels: Channels, isPatient: boolean, onError: (error: unknown) => void) {
    this.link = channels.link;
    this.isPatient = isPatient;
    this.channels = channels;
    this.#onError = onError;
  }

  /** Sends a command. Its result waits for its turn, as user code follows it. */
  call<Name extends keyof Commands>(
    queue: string,
    name: Name,
    ...args: ArgumentsOf<Commands[Name]>
  ): Promise<ResultOf<Commands[Name]>> {
    return this.link().pacer.pace(this.callUnpaced(queue, name, ...args));
  }

  callUnpaced<Name extends keyof Commands>(
    queue: string,
    name: Name,
    ...args: ArgumentsOf<Commands[Name]>
  ): Promise<ResultOf<Commands[Name]>> {
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    try {
      if (this.isClosed) throw closedError("this queue, worker or listener");
      const text = JSON.stringify([name, queue, ...args]);
      if (text.length > MAX_COMMAND_LENGTH) {
        const cause = text.includes(BUFFER_AS_JSON)
          ? ", in which binary data takes up to four characters a byte"
          : "";
        throw new ClusterError(
          "tooLarge",
          `Cannot use BullMQ's queue ${
            JSON.stringify(queue)
          } as a job, flow or result must be at most 8 MiB: current value is ${text.length} characters as JSON${cause}. Store large data elsewhere`,
        );
      }
      const end = () => (pending.isSettled = true, this.#pending.delete(pending));
      const pending: Pending = {
        text,
        isRead: name in READS,
        // Its result is where a listener's events begin.
        precedesWrites: name === "announce",
        // A producer's backlog must not cost the workers of its process their locks.
        isUrgent: name === "renewLocks",
        caller: this,
        sinceMs: this.link().clock.now(),
        resolve: (result) => (end(), resolve(result)),
        reject: (error) => (end(), reject(error)),
        isSettled: false,
      };
      this.channels.of(queue).add(pending);
      this.#pending.set(pending, promise);
    } catch (error) {
      reject(error);
    }
    return promise as Promise<ResultOf<Commands[Name]>>;
  }

  /** Polls the queue's leader until it has news, or the time has passed. `undefined`: it was interrupted. */
  async wait(queue: string, after: Wait["after"], timeoutMs: number): Promise<Wakeup | undefined> {
    if (this.isClosed) throw closedError("this worker or listener");
    const interrupted = new AbortController();
    const ended = new Promise<undefined>((resolve) => {
      this.#interrupt = () => (interrupted.abort(), resolve(undefined));
    });
    const polled = this.#poll({ kind: "wait", queue, after, timeoutMs }, interrupted.signal);
    return await this.link().pacer.pace(Promise.race([ended, polled]));
  }

  interrupt(): void {
    this.#interrupt?.();
  }

  report(error: unknown): void {
    const nowMs = this.link().clock.now();
    if (nowMs - this.#reportedMs < REPORT_INTERVAL_MS) return;
    this.#reportedMs = nowMs;
    this.#onError(error);
  }

  /** @param isForced Whether the open commands reject at once. Otherwise they end within their timeout, or a second for a listener. */
  async close(isForced: boolean): Promise<void> {
    this.isClosed = true;
    this.interrupt();
    const ended = Promise.allSettled(this.#pending.values());
    if (!isForced) {
      await (this.isPatient ? within(this.link().clock, CLOSE_TIMEOUT_MS, ended) : ended);
    }
    for (const { reject } of this.#pending.keys()) reject(closedError("its connection"));
  }

  /** Counts the time that it has asked for, since the application's tests may have mocked the clocks. */
  async #poll(wait: Wait, signal: AbortSignal): Promise<Wakeup> {
    for (let leftMs = wait.timeoutMs; leftMs > 0 && !signal.aborted;) {
      const link = this.link();
      const timeoutMs = Math.min(Math.ceil(leftMs), MAX_POLL_MS);
      const sentMs = link.clock.now();
      try {
        const wakeup = JSON.parse(await link.send(placementOf(wait.queue), { ...wait, timeoutMs }));
        if (wakeup !== null) return wakeup;
        leftMs -= timeoutMs;
      } catch (error) {
        if (isStopped(error) || error instanceof NoHostError) {
          throw closedError("the member or client", error);
        }
        await pauseAtMost(link.clock, POLL_RETRY_MS, signal);
        leftMs -= Math.max(POLL_RETRY_MS, link.clock.now() - sentMs);
      }
    }
    return null;
  }
}
