import { abortable } from "@std/async";
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import { pause } from "../../kit/pause.ts";
import type { PartitionRecord } from "../../coordination/core/state.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { awaitOtherReplicas } from "../../store/server/leaving.ts";

/** Options of {@link handOff}. */
export interface HandoffOptions {
  /** Whether the member leaves permanently, and so hands off its replicas too. */
  readonly permanent: boolean;
  /** Whether the member goes on serving calls, and so keeps the leaderships that no member takes. */
  readonly keepsServing?: boolean;
  readonly drainTimeoutMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal | undefined;
}

/** Waits while a condition holds, until the deadline or a loss of quorum. */
type Wait = (condition: () => boolean) => Promise<void>;

const POLL_MS = 20;

/** Hands off leaderships and replicas. Gives up at the deadline, or if no member can take them. */
export async function handOff(runtime: MemberRuntime, options: HandoffOptions): Promise<void> {
  const { permanent, keepsServing, drainTimeoutMs, clock, logger, signal } = options;
  const { strategy, requests } = runtime;
  const limit = new AbortController();
  const stop = () => limit.abort(signal?.reason);
  signal?.addEventListener("abort", stop, { once: true });
  if (signal?.aborted) stop();
  const cancel = clock.setTimer(drainTimeoutMs, stop);
  for (const listener of runtime.shutdownListeners) listener(drainTimeoutMs);
  const wait: Wait = async (condition) => {
    while (condition() && strategy.hasQuorum && !limit.signal.aborted) {
      await pause(clock, POLL_MS);
    }
  };
  try {
    const isServing = strategy.session !== 0 && strategy.hasQuorum;
    if (isServing) await handOffPartitions(runtime, permanent, wait);
    if (keepsServing) return;
    if (isServing) {
      const untilMs = clock.now() + strategy.leaseMs;
      await wait(() => requests.size > 0 && clock.now() < untilMs);
      if (!limit.signal.aborted) await stopLeading(runtime, wait);
    }
    if (limit.signal.aborted && !signal?.aborted) {
      logger.warn(
        `closed after drainTimeoutMs (${drainTimeoutMs / 1_000} s): ${describeUnfinished(runtime)}`,
      );
    }
    const drained = [...runtime.drains].map(async (drain) => await drain(limit.signal));
    await abortable(Promise.allSettled(drained), limit.signal).catch(() => {});
  } finally {
    cancel();
    signal?.removeEventListener("abort", stop);
  }
}

async function handOffPartitions(
  runtime: MemberRuntime,
  permanent: boolean,
  wait: Wait,
): Promise<void> {
  const { strategy, persistence, options: { provide } } = runtime;
  const { member } = strategy;
  const staying = () =>
    runtime.state.members.filter(({ id, session, leaving }) =>
      id !== member && session !== undefined && leaving === undefined
    );
  if (staying().length === 0) return;
  const { durable, disk } = persistence.profile;
  const holds = ({ synced }: PartitionRecord) => synced.some((one) => one.member === member);
  const wouldBeLost = (partition: PartitionRecord) =>
    ((partition.stored !== undefined && !disk) || (provide !== undefined && !durable)) &&
    partition.synced.length === 1 && holds(partition);
  // The planner moves a last replica only for a member that leaves permanently.
  let movesReplicas = permanent || runtime.state.partitions.some(wouldBeLost);
  let isAnnounced = false;
  const announce = () =>
    runtime.propose({ type: "leave", member, returns: !movesReplicas }).then(
      () => isAnnounced = true,
      () => {},
    );
  const isNeeded = () => {
    const targets = new Set(staying().flatMap(({ id, weight }) => weight > 0 ? id : []));
    const own = runtime.state.partitions.filter(holds);
    const left = ({ synced }: PartitionRecord) =>
      synced.filter((one) => targets.has(one.member)).length;
    // When many members stop at once, the rest need enough replicas to keep accepting writes.
    const short = own.filter((one) => {
      const { floor = 1 } = one;
      return floor > 1 && floor <= targets.size && left(one) < floor;
    });
    if (!movesReplicas && short.some((one) => left(one) === 0)) {
      movesReplicas = true;
      void announce();
    }
    if (movesReplicas) return targets.size > 0 && own.length > 0;
    return short.length > 0 || own.some((one) => one.leader?.member === member && left(one) > 0);
  };
  if (movesReplicas) await awaitOtherReplicas(runtime, runtime.options, wait);
  void announce();
  await wait(() => staying().length > 0 && (!isAnnounced || isNeeded() || strategy.hasVote));
  const remaining = staying().filter(({ weight }) => weight > 0).length;
  const blocks = (one: PartitionRecord) => holds(one) && (one.floor ?? 1) > remaining;
  if (!movesReplicas && remaining > 0 && runtime.state.partitions.some(blocks)) {
    runtime.logger.warn(
      "fewer than minReplicas members remain, so writes wait until this member returns or is evicted: use leave() if it will not return, add a member, or set minReplicas: 1",
    );
  }
}

/** Releases the leaderships that no member took over, so that their work can save its state. */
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

function describeUnfinished({ state, strategy: { member } }: MemberRuntime): string {
  const { length } = state.partitions.filter(({ data, synced }) =>
    data === true && synced.length === 1 && synced[0]!.member === member
  );
  return length === 0
    ? "a hook had not ended, or the others had not taken over everything"
    : `${length} partition${length === 1 ? "" : "s"} had no second replica yet`;
}
