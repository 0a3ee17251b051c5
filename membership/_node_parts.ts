import { tagsField } from "../gossip/tags.ts";
import type { Peer } from "../shard/peer.ts";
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
import { LocalAddress } from "./lifecycle/local_address.ts";
import { LocalCore } from "./driver/local_core.ts";
import { Reports } from "./status/reports.ts";
import { Tally } from "../kit/pure/tally.ts";
import { SharderCheck } from "./view/sharder_check.ts";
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
  readonly address: LocalAddress;
  readonly core: LocalCore;
  readonly driver: Driver;
  readonly joining: Joining;
  readonly admission: Admission;
  readonly isolation: Isolation;
  readonly reachability: Reachability;
  readonly localName: LocalName;
  readonly view: View;
  readonly sharders: SharderCheck;
  readonly keyValues: KeyValues;
  readonly leaveBroadcast: LeaveBroadcast;
  readonly metrics: NodeMetrics;
  readonly reports: Reports;
  readonly calls: Calls;
  readonly counted: Tally;
  readonly refused: Tally;
  readonly observersFailed: Tally;
  /** Shows the current tags of a node that has not started in its view. */
  readonly showSelf: () => void;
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
  const { name, clusterName, clock, limits, logger } = options;
  const owner = owners.get(options.transport);
  if (owner !== undefined) {
    throw new TypeError(
      `Cannot create a node as 'transport' must be its own: current value is that of node ${owner}`,
    );
  }
  const reports = new Reports({ name, logger, clock, usesConsole: options.usesConsole });
  const address = new LocalAddress(options, {
    reports,
    resolved: (addr) => {
      core.setAddress(addr);
      view.take([itself(addr)]);
    },
  });
  const core = new LocalCore(options, address.ofCore);
  const [counted, refused, observersFailed] = [new Tally(), new Tally(), new Tally()];
  const failed = (method: string, error: unknown): void =>
    reports.error("error", `the transport's ${method}() failed`, error);
  const transport = gossipTransport(options, failed, (from, message) => {
    refused.add("secret");
    reports.security(message, { from });
  });
  const itself = (addr = address.value): Peer => {
    const { state, generation = options.generation } = core.current;
    return Object.freeze({ name, addr, self: true, state, generation, ...tagsField(core.tags) });
  };
  // Callbacks reach later components through `parts`; none runs before it is initialized.
  const view = new View([itself()], options.sharder, {
    updateStarted: () => parts.metrics.updateStarted(),
    failed: (error) => {
      observersFailed.add("");
      reports.error("error", "an observer failed", error);
    },
    sharderWarns: (detail) => reports.sharderWarning(detail),
  }, options.shardByTags);
  const sharders = new SharderCheck(core, options.sharder, options.shardByTags);
  const { isStopping, dispatch } = self;
  const keyValues = new KeyValues({ core, protocol: options.gossip.name, clock, reports });
  const reachability = new Reachability({
    get advertiseAddr() {
      return address.value;
    },
    transport,
    clock,
    reports,
    isStopping,
  });
  const host = driverHost({
    view,
    sharders,
    keyValues,
    reports,
    reachability,
    metrics: () => parts.metrics,
    admission: () => parts.admission,
    isolation: () => parts.isolation,
    joining: () => parts.joining,
    counted,
    refused,
    isStopping,
    dispatch,
    allPeersLeft: () => parts.leaveBroadcast.allPeersLeft(),
  });
  const driver = new Driver({ core, transport, clock, host, ...limits });
  const metrics = metricsOf(options, {
    peers: () => view.peers,
    gossip: () => core.current.stats,
    sharderMismatches: () => sharders.mismatches.length,
    observers: () => view.subscribers + keyValues.watchers,
    core,
    driver: () => driver.stats,
    reports,
  });
  const joining = new Joining(options, {
    reports,
    known: () => new Set(view.peers.map((peer) => peer.addr)),
    isOwn: (seed) => address.isOwn(seed),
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
    get advertiseAddr() {
      return address.value;
    },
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
    address,
    core,
    driver,
    joining,
    admission,
    isolation,
    reachability,
    localName,
    view,
    sharders,
    keyValues,
    leaveBroadcast,
    metrics,
    reports,
    calls: new Calls(),
    counted,
    refused,
    observersFailed,
    showSelf: () => void view.take([itself()]),
  });
  owners.set(options.transport, name);
  return parts;
}
