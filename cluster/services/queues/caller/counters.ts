/**
 * The counters behind the metrics of a member's adds and workers, for each queue.
 *
 * @module
 */
import type { MemberContext } from "../../../coordination/member_context.ts";
import { Durations, roundBoundsMs } from "../../../../kit/pure/durations.ts";
import { NamedCounters } from "../../../../kit/pure/named_counters.ts";
import { CallStats } from "../../../store/stats.ts";
import { COUNTERS_SERVICE } from "./method.ts";

const BOUNDS_MS = /* @__PURE__ */ roundBoundsMs(1, 300_000);

/** The counters of one queue. */
export class QueueCounters {
  readonly adds: CallStats = new CallStats();
  /** The durations of attempts, whatever their outcome. */
  readonly durations: Durations = new Durations(BOUNDS_MS);
  /** The number of attempts with each outcome. */
  readonly attempts: Record<"done" | "failed" | "released", number> = {
    done: 0,
    failed: 0,
    released: 0,
  };
  /**
   * The number of open workers, including those of clients whose heartbeats this member receives.
   */
  workers: number = 0;
}

/** Returns the counters of a member or client, which are created on first use. */
export function queueCountersOf(
  context: Pick<MemberContext, "components">,
): NamedCounters<QueueCounters> {
  return context.components.get(
    COUNTERS_SERVICE,
    () => new NamedCounters(() => new QueueCounters()),
  );
}
