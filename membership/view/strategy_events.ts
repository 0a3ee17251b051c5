/**
 * Converts gossip protocol events to node events.
 *
 * @module
 */
import type { StrategyEvent } from "../../gossip/strategy.ts";
import type { GenerationRaise, NodeEventMap } from "./events.ts";
import type { Reports } from "../status/reports.ts";

/** Dependencies of {@link dispatchStrategyEvent}. */
export interface StrategyEventHost {
  readonly reports: Reports;
  readonly dispatch: (event: CustomEvent) => void;
}

/** Event types reserved for the node, since listeners rely on their `detail`. */
const RESERVED_TYPES: ReadonlySet<string> = new Set(
  ["peers", "conflict", "refused", "admitted", "replaced"] satisfies (keyof NodeEventMap)[],
);

/**
 * Dispatches an event of the protocol under its own type, whatever the protocol.
 *
 * @throws {TypeError} When the type belongs to the node itself: a fault in the protocol, which the driver survives and reports.
 */
export function dispatchStrategyEvent(
  event: StrategyEvent,
  { reports, dispatch }: StrategyEventHost,
): void {
  if (isRaise(event)) {
    const { generation, persistent } = event;
    if (persistent) {
      const error = new Error("another live process has the same name: rename one of them");
      reports.error("error", "the local generation is no longer being raised", error);
    }
    const detail = Object.freeze({ generation, persistent });
    return dispatch(new CustomEvent("generation", { detail }));
  }
  if (RESERVED_TYPES.has(event.type)) {
    throw new TypeError(
      `Cannot dispatch an event as its type must be none of ${
        [...RESERVED_TYPES].join(", ")
      }: current value is ${event.type}`,
    );
  }
  dispatch(new CustomEvent(event.type, { detail: event }));
}

/** Whether this is Scuttlebutt's conflict event for the local name. */
function isRaise(event: StrategyEvent): event is StrategyEvent & GenerationRaise {
  return event.type === "conflict" && "generation" in event && "persistent" in event;
}
