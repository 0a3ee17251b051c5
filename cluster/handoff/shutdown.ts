import { abortable } from "../../kit/abortable.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { PartitionRecord } from "../../coordination/core/state.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { awaitOtherReplicas } from "../../store/leaving.ts";

/** How a member ends. */
export interface HandOnOptions {
  /** Whether it gives away its copies, too: it does not come back. */
  readonly forGood: boolean;
  readonly drainTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal | undefined;
}

/** Waits as long as something is so, and there is time. */
type Wait = (goesOn: () => boolean) => Promise<void>;

/** How often it looks whether it may end. */
const LOOK_MS = 20;

/** Gives away what a member has. It ends all the same if that takes too long, or if nobody is there to take it. */
export async function handOn(runtime: MemberRuntime, options: HandOnOptions): Promise<void> {
  const { forGood, drainTimeoutMs, clock, logger, signal } = options;
  const { strategy, requests } = runtime;
  const limit = new AbortController();
  const stop = () => limit.abort(signal?.reason);
  signal?.addEventListener("abort", stop, { once: true });
  if (signal?.aborted) stop();
  const cancel = clock.setTimer(drainTimeoutMs, stop);
  const wait: Wait = async (goesOn) => {
    while (goesOn() && strategy.hasQuorum && !limit.signal.aborted) {
      await new Promise<void>((resolve) => void clock.setTimer(LOOK_MS, resolve));
    }
  };
  try {
    if (strategy.session !== 0 && strategy.hasQuorum) {
      await giveAway(runtime, forGood, wait);
      const untilMs = clock.now() + strategy.leaseMs;
      await wait(() => requests.size > 0 && clock.now() < untilMs);
      if (!limit.signal.aborted) await stopLeading(runtime, wait);
    }
    if (limit.signal.aborted && !signal?.aborted) {
      logger.warn(
        `closed after drainTimeoutMs (${drainTimeoutMs / 1_000} s): ${leftOver(runtime)}`,
      );
    }
    const drained = [...runtime.drains].map(async (drain) => await drain(limit.signal));
    await abortable(Promise.allSettled(drained), limit.signal).catch(() => {});
  } finally {
    cancel();
    signal?.removeEventListener("abort", stop);
  }
}

async function giveAway(runtime: MemberRuntime, forGood: boolean, wait: Wait): Promise<void> {
  const { strategy, persistence: keeping, options: { provide } } = runtime;
  const { member } = strategy;
  const staying = () =>
    runtime.state.members.filter(({ id, session, leaving }) =>
      id !== member && session !== undefined && leaving === undefined
    );
  if (staying().length === 0) return;
  const { durable, disk } = keeping.profile;
  const holds = ({ synced }: PartitionRecord) => synced.some((one) => one.member === member);
  const wouldBeLost = (partition: PartitionRecord) =>
    ((partition.stored !== undefined && !disk) || (provide !== undefined && !durable)) &&
    partition.synced.length === 1 && holds(partition);
  // The planner moves a last copy only for who leaves for good.
  let givesAll = forGood || runtime.state.partitions.some(wouldBeLost);
  let isSaid = false;
  const say = () =>
    runtime.propose({ type: "leave", member, returns: !givesAll }).then(
      () => isSaid = true,
      () => {},
    );
  const isNeeded = () => {
    const takers = new Set(staying().flatMap(({ id, weight }) => weight > 0 ? id : []));
    const own = runtime.state.partitions.filter(holds);
    const left = ({ synced }: PartitionRecord) =>
      synced.filter((one) => takers.has(one.member)).length;
    // Many end at once, and enough stay: those must be able to go on writing.
    const short = own.filter((one) => {
      const { floor = 1 } = one;
      return floor > 1 && floor <= takers.size && left(one) < floor;
    });
    if (!givesAll && short.some((one) => left(one) === 0)) {
      givesAll = true;
      void say();
    }
    if (givesAll) return takers.size > 0 && own.length > 0;
    return short.length > 0 || own.some((one) => one.leader?.member === member && left(one) > 0);
  };
  if (givesAll) await awaitOtherReplicas(runtime, runtime.options, wait);
  void say();
  await wait(() => staying().length > 0 && (!isSaid || isNeeded() || strategy.hasVote));
}

/** What nobody could take over ends all the same, and may save what it has. */
async function stopLeading(runtime: MemberRuntime, wait: Wait): Promise<void> {
  const { strategy, leaderships } = runtime;
  const tokens = runtime.state.partitions.map((_, id) => leaderships.tokenOf(id));
  const leads = () =>
    tokens.some((one, id) => one !== undefined && one === leaderships.tokenOf(id));
  if (!leads()) return;
  strategy.propose({ type: "leave", member: strategy.member, returns: true }).catch(() => {});
  leaderships.releaseAll();
  await Promise.resolve(); // without work under them they are released at once
  await wait(leads);
}

function leftOver({ seen, strategy: { member } }: MemberRuntime): string {
  const { length } = seen.state.partitions.filter(({ data, synced }) =>
    data === true && synced.length === 1 && synced[0]!.member === member
  );
  return length === 0
    ? "a hook had not ended, or the others had not taken over everything"
    : `${length} partition${length === 1 ? "" : "s"} had no second copy yet`;
}
