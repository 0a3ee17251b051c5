import { Pacer } from "../../../kit/scheduling/pacer.ts";
import { nameOf } from "../../coordination/core/state.ts";
import type { Engine } from "../../coordination/engine.ts";

/** The key of the problem that a lasting overload raises. */
export const OVERLOAD_PROBLEM = "overload";
/** Outlasts the interval of the pacer's reports. */
const PROBLEM_MS = 2_000;

/** Creates the pacer of a member's user code. A lasting overload shows in the health of all members. */
export function memberPacer(
  engine: Pick<Engine, "clock" | "defer" | "fail" | "local" | "monitor">,
): Pacer {
  return new Pacer({
    clock: engine.clock,
    defer: engine.defer,
    onError: engine.fail,
    onOverload: (waitMs) =>
      engine.monitor.raise(
        OVERLOAD_PROBLEM,
        `${nameOf(engine.local.member)} is overloaded, and its handlers wait ${
          (waitMs / 1_000).toFixed(1)
        } s for their turn: add members, or refuse requests while cluster.isOverloaded`,
        PROBLEM_MS,
      ),
  });
}
