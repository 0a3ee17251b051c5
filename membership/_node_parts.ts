import type { Address, GossipCore } from "../gossip/strategy.ts";
import type { NodeMetrics } from "../metrics/node_metrics.ts";
import type { Transport } from "../transport/transport.ts";
import { driverHost } from "./driver/host.ts";
import { metricsOf } from "./status/node_metrics.ts";
import { Admission } from "./lifecycle/admission.ts";
import { Calls } from "../kit/calls.ts";
import { Driver } from "./driver/driver.ts";
import type { NodeAdmission } from "./view/events.ts";
import { LeaveBroadcast } from "./lifecycle/leave.ts";
import { Isolation } from "./lifecycle/isolation.ts";
import { Joining } from "./lifecycle/joining.ts";
import { KeyValues } from "./key_values.ts";
import type { ResolvedNodeOptions } from "./options.ts";
import { Reachability } from "./lifecycle/reachability.ts";
import { LocalName } from "./lifecycle/local_names.ts";
import { Reports } from "./status/reports.ts";
import { Tally } from "../kit/pure/tally.ts";
import { View } from "./view/view.ts";
import { gossipTransport } from "./driver/secret.ts";

/** Callbacks from a node's components to the node. */
export interface NodeSelf {
  /** Whether the node is stopping, in which case observers are not notified. */
  readonly isStopping: () => boolean;
  readonly dispatch: (event: CustomEvent) => void;
}

/** The components of a node. */
export interface NodeParts {
  readonly advertiseAddr: Address;
  readonly core: GossipCore;
  readonly driver: Driver;
  readonly joining: Joining;
  readonly admission: Admission;
  readonly isolation: Isolation;
  readonly reachability: Reachability;
  readonly localName: LocalName;
  readonly view: View;
  readonly keyValues: KeyValues;
  readonly leaveBroadcast: LeaveBroadcast;
  readonly metrics: NodeMetrics;
  readonly reports: Reports;
  readonly calls: Calls;
  readonly counted: Tally;
  readonly refused: Tally;
  readonly observersFailed: Tally;
}

/** The node that owns each transport. Two nodes cannot share an address. */
const owners = new WeakMap<Transport, string>();

/**
 * Creates and wires the components.
 *
 * @throws {TypeError} When the registry cannot be used, or the transport is another node's.
 * @throws {RangeError} When the protocol rejects the name or address.
 */
export function nodeParts(options: ResolvedNodeOptions, self: NodeSelf): NodeParts {
  const { name, advertiseAddr, clusterName, clock, limits, logger } = options;
  const owner = owners.get(options.transport);
  if (owner !== undefined) {
    throw new TypeError(
      `Cannot create a node as 'transport' must be its own: current value is that of node ${owner}`,
    );
  }
  const core = options.gossip.create({
    name,
    address: advertiseAddr,
    clusterName,
    generation: options.generation,
    random: options.random,
    now: clock.now(),
  });
  const reports = new Reports({ name, logger, clock, usesConsole: options.usesConsole });
  const [counted, refused, observersFailed] = [new Tally(), new Tally(), new Tally()];
  const transport = gossipTransport(options, (from, message) => {
    refused.add("secret");
    reports.security(message, { from });
  });
  const { state, generation = options.generation } = core;
  const itself = Object.freeze({ name, addr: advertiseAddr, self: true, state, generation });
  // Callbacks reach later components through `parts`; none runs before it is initialized.
  const view = new View([itself], options.sharder, {
    updateStarted: () => parts.metrics.updateStarted(),
    failed: (error) => {
      observersFailed.add("");
      reports.error("error", "an observer failed", error);
    },
    sharderWarns: (detail) => reports.sharderWarning(detail),
  });
  const { isStopping, dispatch } = self;
  const keyValues = new KeyValues({ core, protocol: options.gossip.name, clock, reports });
  const reachability = new Reachability({ advertiseAddr, transport, clock, reports, isStopping });
  const host = driverHost({
    view,
    keyValues,
    reports,
    reachability,
    metrics: () => parts.metrics,
    admission: () => parts.admission,
    isolation: () => parts.isolation,
    counted,
    refused,
    isStopping,
    dispatch,
    allPeersLeft: () => parts.leaveBroadcast.allPeersLeft(),
  });
  const driver = new Driver({ core, transport, clock, host, ...limits });
  const metrics = metricsOf(options, {
    peers: () => view.peers,
    gossip: () => core.stats,
    observers: () => view.subscribers + keyValues.watchers,
    core,
    driver: () => driver.stats,
    reports,
  });
  const joining = new Joining(options, {
    reports,
    known: () => new Set(view.peers.map((peer) => peer.addr)),
    join: (addresses) => driver.join(addresses),
  });
  const admission = new Admission({
    minClusterSize: options.minClusterSize,
    waitTimeoutMs: options.waitTimeoutMs,
    clock,
    onAdmitted: (detail: NodeAdmission) => {
      reports.log("info", "the node was admitted", { ...detail });
      dispatch(new CustomEvent("admitted", { detail }));
    },
  });
  const isolation = new Isolation({ clock, reports, sought: () => joining.sought });
  const localName = new LocalName({
    name,
    clusterName,
    advertiseAddr,
    replaced: (by) => {
      reports.replaced(by);
      dispatch(new CustomEvent("replaced", { detail: Object.freeze({ advertiseAddr: by }) }));
    },
  });
  const leaveBroadcast = new LeaveBroadcast({
    driver,
    clock,
    reports,
    leaveTimeoutMs: limits.leaveTimeoutMs,
  });
  const parts: NodeParts = Object.freeze({
    advertiseAddr,
    core,
    driver,
    joining,
    admission,
    isolation,
    reachability,
    localName,
    view,
    keyValues,
    leaveBroadcast,
    metrics,
    reports,
    calls: new Calls(),
    counted,
    refused,
    observersFailed,
  });
  owners.set(options.transport, name);
  return parts;
}
