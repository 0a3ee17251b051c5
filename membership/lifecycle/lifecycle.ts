import type { NodeParts } from "../_node_parts.ts";
import type { PeerState } from "../../shard/peer.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { OperationError } from "../driver/driver.ts";
import { StateTransitionError } from "../errors.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { ResolvedNodeOptions } from "../options.ts";
import { warnAboutSecret } from "../driver/secret.ts";

/** Begins to gossip. @throws {Error} When the transport cannot serve; nothing changed. */
export function begin(
  { driver, reports, admission, isolation, localName }: NodeParts,
  options: ResolvedNodeOptions,
): void {
  const { advertiseAddr, clusterName, minClusterSize } = options;
  driver.run();
  reports.log("info", "the node started", { advertiseAddr, clusterName });
  warnAboutSecret(options, (message) => reports.security(message));
  // Nodes without routes use in-memory networks, and a process may have several of those.
  if (options.transport.routes !== undefined) localName.enter();
  isolation.begin();
  admission.begin();
  if (!admission.admitted) {
    reports.log("info", "the node is waiting for minClusterSize members", { minClusterSize });
  }
}

/** Changes state; resolves once the update is broadcast. @throws {StateTransitionError} When the transition is illegal. */
export async function declare(
  { core, driver, metrics }: NodeParts,
  state: PeerState,
): Promise<void> {
  driver.run();
  const from = core.state;
  const propagated = metrics.stateChangeStarted();
  try {
    await driver.changeState(state);
    propagated();
  } catch (error) {
    if (error instanceof OperationError && error.reason === "illegalState") {
      throw new StateTransitionError(from, state);
    }
    throw error;
  }
}

/** Sends the leave message and stops rejoining, but keeps serving. @throws {LeaveError} When no peer was notified. */
export async function leave(
  { driver, joining, calls, leaveBroadcast, keyValues }: NodeParts,
  options: CallOptions,
): Promise<void> {
  driver.run();
  const rejoined = joining.close();
  try {
    await calls.run("leave", options, () => leaveBroadcast.send());
  } finally {
    keyValues.changed();
  }
  await rejoined;
}

/** Shuts down all components, optionally sending a leave message. Never rejects. */
export async function end(parts: NodeParts, sendLeave: boolean): Promise<void> {
  const { view, keyValues, admission, calls, joining, driver, metrics, reports, localName } = parts;
  view.end();
  keyValues.end();
  admission.close();
  parts.isolation.end();
  parts.reachability.end();
  localName.leave();
  calls.stop();
  const rejoined = joining.close();
  if (driver.running && sendLeave && !localName.replaced) {
    await parts.leaveBroadcast.sendBeforeStop();
  }
  try {
    await driver.close(new StoppedError("finish the operation"));
  } catch (error) {
    reports.error("warn", "the transport failed to close", error);
  }
  await rejoined;
  metrics.close();
}
