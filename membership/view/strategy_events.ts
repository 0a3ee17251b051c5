/**
 * How what a gossip protocol tells becomes events of its node.
 *
 * @module
 */
import type { StrategyEvent } from "../../gossip/strategy.ts";
import type { GenerationRaise, NodeEventMap } from "./events.ts";
import type { Reports } from "../status/reports.ts";

/** What {@link tell} works with. */
export interface StrategyEventHost {
  readonly reports: Reports;
  readonly dispatch: (event: CustomEvent) => void;
}

/** Events that the node makes itself: whoever listens to them relies on their `detail`. */
const OWN: ReadonlySet<string> = new Set(
  ["peers", "conflict", "refused", "admitted", "replaced"] satisfies (keyof NodeEventMap)[],
);

/**
 * Dispatches an event of the protocol under its own type, whatever the protocol.
 *
 * @throws {TypeError} When the type belongs to the node itself: a fault in the protocol, which the driver survives and reports.
 */
export function tell(event: StrategyEvent, { reports, dispatch }: StrategyEventHost): void {
  if (isRaise(event)) {
    const { generation, persistent } = event;
    if (persistent) {
      const error = new Error("another live process has the own name: give one of them another");
      reports.error("error", "the own generation is not raised any more", error);
    }
    const detail = Object.freeze({ generation, persistent });
    return dispatch(new CustomEvent("generation", { detail }));
  }
  if (OWN.has(event.type)) {
    throw new TypeError(
      `Cannot tell of an event as its type must be none of ${
        [...OWN].join(", ")
      }: current value is ${event.type}`,
    );
  }
  dispatch(new CustomEvent(event.type, { detail: event }));
}

/** Scuttlebutt's word for somebody else with the own name. */
function isRaise(event: StrategyEvent): event is StrategyEvent & GenerationRaise {
  return event.type === "conflict" && "generation" in event && "persistent" in event;
}
