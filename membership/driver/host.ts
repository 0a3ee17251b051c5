import type { NodeMetrics } from "../../metrics/node_metrics.ts";
import type { Admission } from "../lifecycle/admission.ts";
import type { DriverHost } from "./driver.ts";
import type { NodeEventMap } from "../view/events.ts";
import type { Isolation } from "../lifecycle/isolation.ts";
import type { Joining } from "../lifecycle/joining.ts";
import type { KeyValues } from "../key_values.ts";
import type { Reachability } from "../lifecycle/reachability.ts";
import type { Reports } from "../status/reports.ts";
import { dispatchStrategyEvent } from "../view/strategy_events.ts";
import { TagEvents } from "../view/tag_events.ts";
import type { Tally } from "../../kit/pure/tally.ts";
import type { SharderCheck } from "../view/sharder_check.ts";
import type { View } from "../view/view.ts";
import { difference } from "../view/peer_changes.ts";

/** The components that receive driver callbacks. */
export interface DriverHostParts {
  readonly view: View;
  readonly sharders: SharderCheck;
  readonly keyValues: KeyValues;
  readonly reports: Reports;
  readonly reachability: Reachability;
  readonly metrics: () => NodeMetrics;
  readonly admission: () => Admission;
  readonly isolation: () => Isolation;
  readonly joining: () => Joining;
  readonly counted: Tally;
  readonly refused: Tally;
  /** Whether the node is stopping, in which case observers are not notified. */
  readonly isStopping: () => boolean;
  /** Called when no peers remain during shutdown. */
  readonly allPeersLeft: () => void;
  readonly dispatch: (event: CustomEvent) => void;
}

/** Routes driver callbacks to the node's components. The view is updated before listeners run. */
export function driverHost(parts: DriverHostParts): DriverHost {
  const { view, keyValues, reports, metrics, admission, counted, refused, isStopping } = parts;
  const dispatch = <Type extends keyof NodeEventMap>(type: Type, detail: NodeEventMap[Type]) =>
    parts.dispatch(new CustomEvent(type, { detail }));
  const tagEvents = new TagEvents();
  return {
    peers(peers) {
      const before = view.peers;
      if (!view.take(peers)) return;
      if (isStopping()) {
        // Two nodes that leave together would otherwise wait for each other until the timeout.
        if (!peers.some((peer) => !peer.self)) parts.allPeersLeft();
        return;
      }
      const changes = difference(before, peers);
      reports.log("debug", "the peers changed", { count: peers.length, changes });
      reports.sharderMismatches(parts.sharders.mismatches);
      admission().update(peers.length);
      parts.isolation().update(peers.length);
      parts.reachability.update(peers.length);
      parts.joining().update();
      view.announce();
      keyValues.changed();
      dispatch("peers", view.peers);
      for (const event of tagEvents.changes(peers)) if (!isStopping()) dispatch("tags", event);
    },
    conflict({ name, known, claimed }) {
      const conflict = Object.freeze({ name, known, claimed });
      reports.conflict(conflict);
      dispatch("conflict", conflict);
    },
    refused(refusal) {
      refused.add(refusal.reason);
      metrics().refused(refusal.reason);
      reports.refusal(refusal);
      dispatch("refused", refusal);
    },
    warned: (subject, detail) => reports.warning(subject, detail),
    event(event) {
      if (isStopping()) return;
      keyValues.changed();
      dispatchStrategyEvent(tagEvents.withTags(event, view.peers), {
        reports,
        dispatch: parts.dispatch,
      });
    },
    counted(counter, by) {
      counted.add(counter, by);
      metrics().count(counter, by);
      // A fingerprint that a relay had dropped arrives without a change of the view.
      if (counter === "eventRemoteState") reports.sharderMismatches(parts.sharders.mismatches);
    },
    lagged: (latenessMs) => metrics().observeLag(latenessMs),
    faulted: (error) => reports.error("error", "the gossip core or the transport failed", error),
  };
}
