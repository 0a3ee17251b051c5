/**
 * What a member's calls and workers have done with each queue.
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
  /** How long attempts took, whatever their outcome. */
  readonly durations: Durations = new Durations(BOUNDS_MS);
  /** Attempts, by outcome. */
  readonly attempts: Record<"done" | "failed" | "released", number> = {
    done: 0,
    failed: 0,
    released: 0,
  };
  /** The workers that take tasks now. */
  workers: number = 0;
}

/** The member's one instance. */
export function queueCountersOf(
  context: Pick<MemberContext, "components">,
): NamedCounters<QueueCounters> {
  return context.components.get(
    COUNTERS_SERVICE,
    () => new NamedCounters(() => new QueueCounters()),
  );
}
