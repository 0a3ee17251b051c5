import type { NodeParts } from "../_node_parts.ts";
import type { PeerState } from "../../shard/peer.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { OperationError } from "../driver/driver.ts";
import { StateTransitionError } from "../errors.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { ResolvedNodeOptions } from "../options.ts";
import { checkTags, type TagsInit } from "../../gossip/tags.ts";
import { checkLocalWeight } from "../view/tag_sharding.ts";
import { guardRoutes } from "../driver/secret.ts";

/** Resolves a host name in `advertiseAddr`, as the driver needs before it runs. @throws {Error} When that fails; nothing changed. */
export function resolveAddress(
  { address, calls }: NodeParts,
  action: string,
  options: CallOptions,
): Promise<void> {
  return calls.run(action, options, (scope) => address.resolve(action, scope));
}

/** Begins to gossip. @throws {Error} When the node lacks a secret, or the transport cannot serve; nothing changed. */
export function begin(
  { driver, reports, admission, isolation, localName, address: { value: advertiseAddr } }:
    NodeParts,
  options: ResolvedNodeOptions,
): void {
  const { clusterName, minClusterSize } = options;
  guardRoutes(options, advertiseAddr, (message) => reports.security(message));
  driver.run();
  reports.log("info", "the node started", { advertiseAddr, clusterName });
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
  { core, driver, metrics, sharders }: NodeParts,
  state: PeerState,
): Promise<void> {
  driver.run();
  const from = core.current.state;
  const propagated = metrics.stateChangeStarted();
  try {
    await driver.changeState(state, core.current.fingerprintOf && sharders.fingerprint);
    propagated();
  } catch (error) {
    if (error instanceof OperationError && error.reason === "illegalState") {
      throw new StateTransitionError(from, state);
    }
    throw error;
  }
}

/** See `Node.setTags`. */
export function setTags(
  { core, driver, showSelf }: NodeParts,
  { shardByTags }: ResolvedNodeOptions,
  given: TagsInit,
): void {
  const tags = checkTags("set the tags", given);
  checkLocalWeight("set the tags", tags, shardByTags);
  core.setTags(tags, driver.running);
  if (driver.running) driver.wake();
  else showSelf();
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
