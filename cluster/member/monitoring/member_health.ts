/**
 * Collects the health of a running member from its components.
 *
 * @module
 */
import type { AddressMonitor } from "../../coordination/address_monitor.ts";
import { backendOf } from "../../coordination/coordination.ts";
import { memberOf, nameOf } from "../../coordination/core/state.ts";
import type { PeerMonitor } from "../../coordination/peer_monitor.ts";
import type { RuntimeContext } from "../runtime_context.ts";
import type { Service } from "../service.ts";
import { confirmedView, downMembers } from "./confirmed.ts";
import type { ClusterEvent } from "./event_map.ts";
import { type ClusterHealth, healthOf } from "./health.ts";
import { peerProblems } from "./peer_health.ts";

type HealthSources =
  & RuntimeContext
  & { readonly monitor: PeerMonitor; readonly services: readonly Service[] }
  & { readonly addressMonitor: Pick<AddressMonitor, "problem"> | undefined }
  & { readonly data: { readonly comparisonProblem: string | undefined } }
  & { readonly persistence: { spaceProblem(name: string): string | undefined } }
  & Readonly<
    Record<"data" | "requests" | "backups", { readonly healthReasons: readonly string[] }>
  >;

/** @param isCurrent Whether the member is open, and its replay has caught up. */
export function memberHealth(runtime: HealthSources, isCurrent: boolean): ClusterHealth {
  const { refusal, stalled } = runtime.strategy;
  const outage = refusal ?? runtime.strategy.outage;
  // The monitor reports it too, but only while this member has a session.
  const spaceProblem = runtime.persistence.spaceProblem(nameOf(runtime.strategy.member));
  return healthOf({
    ...(outage !== undefined && { outage }),
    ...(stalled !== undefined && { stalled }),
    state: runtime.state,
    member: runtime.strategy.member,
    operational: isCurrent && runtime.strategy.hasQuorum && !refusal,
    spareVoters: runtime.strategy.votes?.spareVoters,
    hasMinReplicas: backendOf(runtime.coordination)!.hasConsensus !== false,
    waiting: runtime.strategy.waiting,
    comparisonProblem: runtime.data.comparisonProblem,
    dataProblems: [
      ...runtime.strategy.problems ?? [],
      ...[runtime.addressMonitor?.problem ?? []].flat(),
      ...spaceProblem === undefined ? [] : [spaceProblem],
      ...runtime.data.healthReasons,
      ...runtime.requests.healthReasons,
      ...runtime.backups.healthReasons,
      ...peerProblems(
        runtime.state,
        memberOf(runtime.state, runtime.strategy.member),
        runtime.monitor,
        runtime.services.flatMap(({ health }) => health?.(runtime) ?? []),
      ).filter((text) => text !== spaceProblem),
    ],
  });
}

/** The event that announces a new health status. */
export function healthChangeOf(runtime: RuntimeContext, health: ClusterHealth): ClusterEvent {
  const { members } = confirmedView(runtime);
  const detail = Object.freeze({
    ...health,
    timestampMs: Math.round(runtime.wallMs()),
    clusterSize: members.length,
    liveMembers: members.filter(({ live }) => live).length,
    downMembers: Object.freeze(downMembers(runtime)),
  });
  return { type: "healthChange", detail };
}
