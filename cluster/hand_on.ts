import { abortable } from "../kit/abortable.ts";
import type { Clock } from "../kit/clock.ts";
import type { Logger } from "../kit/logger.ts";
import type { PartitionRecord } from "./core/state.ts";
import type { Engine } from "./engine.ts";
import type { DataProvider } from "./provide/provider.ts";

/** How a member ends. */
export interface HandOnOptions {
  /** Whether it gives away its copies, too: it does not come back. */
  readonly forGood: boolean;
  /** Data that the library carries. */
  readonly provide: DataProvider | undefined;
  readonly drainTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal | undefined;
}

/** How often it looks whether it may end. */
const LOOK_MS = 20;

/** Gives away what a member has. It ends all the same if that takes too long, or if nobody is there to take it. */
export async function handOn(engine: Engine, options: HandOnOptions): Promise<void> {
  const { forGood, provide, drainTimeoutMs, clock, logger, signal } = options;
  const { strategy } = engine;
  const { member } = strategy;
  const limit = new AbortController();
  const stop = () => limit.abort(signal?.reason);
  signal?.addEventListener("abort", stop, { once: true });
  const cancel = clock.setTimer(drainTimeoutMs, stop);
  const othersStay = () =>
    engine.seen.state.members.some(({ id, session, leaving }) =>
      id !== member && session !== undefined && leaving === undefined
    );
  const holds = ({ synced }: PartitionRecord) => synced.some((one) => one.member === member);
  // Whatever starts holds nothing of it: somebody else must have it.
  const isLast = (partition: PartitionRecord) =>
    (partition.stored !== undefined || provide !== undefined) && partition.synced.length === 1 &&
    holds(partition);
  // The planner moves a last copy only for who leaves for good.
  const givesAll = forGood || engine.seen.state.partitions.some(isLast);
  const hasSomething = () =>
    strategy.hasVote ||
    engine.seen.state.partitions.some((partition) =>
      partition.leader?.member === member || isLast(partition) || (givesAll && holds(partition))
    );
  try {
    if (strategy.session === 0 || !strategy.works || !othersStay()) return;
    await engine.send({ type: "leave", member, returns: !givesAll }, limit.signal);
    while (hasSomething() && othersStay() && strategy.works && !limit.signal.aborted) {
      await new Promise<void>((resolve) => void clock.setTimer(LOOK_MS, resolve));
    }
    if (limit.signal.aborted) {
      logger.warn(`closed after drainTimeoutMs (${drainTimeoutMs} ms), with something in hand`);
    }
  } catch (error) {
    if (!limit.signal.aborted) logger.warn("could not hand on everything", { error });
  } finally {
    const drained = [...engine.drains].map(async (drain) => await drain(limit.signal));
    await abortable(Promise.allSettled(drained), limit.signal).catch(() => {});
    cancel();
    signal?.removeEventListener("abort", stop);
  }
}
