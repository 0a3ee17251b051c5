import type { GossipCore } from "../../gossip/strategy.ts";
import type { ScuttlebuttCore } from "../../gossip/scuttlebutt/mod.ts";
import { nodeMetrics } from "../../metrics/node_metrics.ts";
import type { NodeMetrics, NodeMetricsOptions } from "../../metrics/node_metrics.ts";
import type { DriverStats } from "../driver/driver.ts";
import type { ResolvedNodeOptions } from "../options.ts";
import type { Reports } from "./reports.ts";

/**
 * The metrics of a node, in the registry that it was given or a new one.
 *
 * @throws {TypeError} When the registry cannot take them, for instance because another node's are there. It is unchanged.
 */
export function metricsOf(
  { registry, name, clusterName, gossip, transport, clock }: ResolvedNodeOptions,
  { core, driver, reports, ...readings }:
    & Pick<NodeMetricsOptions, "peers" | "gossip" | "observers" | "sharderMismatches">
    & {
      readonly core: { readonly current: GossipCore };
      readonly driver: () => DriverStats;
      readonly reports: Reports;
    },
): NodeMetrics {
  const measured = () => core.current as GossipCore & MeasuredCore;
  try {
    return nodeMetrics({
      ...(registry === undefined ? {} : { registry }),
      name,
      clusterName,
      protocol: gossip.name,
      ...(gossip.protocolVersion === undefined ? {} : { protocolVersion: gossip.protocolVersion }),
      transport: () => ({ ...driver(), ...transport.stats }), // the driver counts the single reads and writes
      ...(isMeasured(core.current)
        ? {
          keyValues: {
            stats: () => measured().scuttlebuttStats,
            phis: () => phisOf(measured(), clock.now()),
          },
        }
        : {}),
      readFailed: reports.metricFailed,
      now: () => clock.now(),
      ...readings,
    });
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new TypeError(`Cannot create a node as 'registry' cannot be used: ${reason}`, {
      cause: error,
    });
  }
}

/** The source of Scuttlebutt-specific metrics. */
type MeasuredCore = Pick<ScuttlebuttCore, "nodes" | "phi" | "scuttlebuttStats">;

function isMeasured(core: object): core is MeasuredCore {
  return "scuttlebuttStats" in core && "phi" in core && "nodes" in core;
}

function phisOf(core: MeasuredCore, now: number): readonly (readonly [string, number])[] {
  return core.nodes().flatMap(({ id }) => {
    const phi = core.phi(id, now);
    return phi === undefined ? [] : [[id, phi] as const];
  });
}
