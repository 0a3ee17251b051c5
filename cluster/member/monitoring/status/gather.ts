/**
 * Polls all members and combines their reports with the local state.
 *
 * @module
 */
import { overallHealth } from "../../../../dashboard/core/reading.ts";
import { Dashboard } from "../../../../dashboard/dashboard.ts";
import { type EventStatus, MAX_EVENTS, type Status } from "../../../../dashboard/status.ts";
import { ANSWER_TIMEOUT_MS, type Round, Survey } from "../../../../dashboard/survey.ts";
import { gatherInventory } from "../inventory/gather.ts";
import type { ClusterReader } from "../../cluster_access.ts";
import { missingMembers } from "../../../coordination/core/health/shortfall.ts";
import { nameOf, NO_STATE, type State } from "../../../coordination/core/state.ts";
import type { RuntimeContext } from "../../runtime_context.ts";
import { confirmedController } from "../confirmed.ts";
import { internalsOf } from "../../internals.ts";
import { type Reporter, STATUS, type StatusRequest } from "./reporter.ts";
import { type Addressed, tablesOf } from "./tables.ts";

/** The length of the inventory's lists, which every round sends. */
const MAX_ROWS = 100;

/** Creates a member's dashboard, which also works before startup. @param details See `ApiOptions`. */
export function dashboardOf(
  cluster: ClusterReader,
  reporter: () => Reporter | undefined,
  ended: AbortSignal,
  details: boolean,
): Dashboard {
  const gatherer = new Gatherer(cluster, details);
  const { waiting } = internalsOf(cluster, "show the status");
  return new Dashboard(() => waiting(gatherer.status(reporter())), ended);
}

/** Without a majority the state is old: only members that answered are up, and only those that hear a majority can lead. */
function confirmedState({ state, strategy }: RuntimeContext, { reports }: Round): State {
  if (strategy.hasQuorum) return state;
  const hearsMajority = new Map(reports.map(({ name, says }) => [name, says.hearsMajority]));
  return {
    ...state,
    members: state.members.map(({ session, ...member }) =>
      session && hearsMajority.has(member.name) ? { ...member, session } : member
    ),
    partitions: state.partitions.map(({ leader, ...partition }) =>
      leader && hearsMajority.get(nameOf(leader.member)) ? { ...partition, leader } : partition
    ),
  };
}

class Gatherer {
  readonly #cluster: ClusterReader;
  readonly #details: boolean;
  #survey: Survey | undefined;
  /** Events from before this member started, from the peer with the longest journal. */
  #history: readonly EventStatus[] | undefined;

  constructor(cluster: ClusterReader, details: boolean) {
    this.#cluster = cluster;
    this.#details = details;
  }

  async status(reporter: Reporter | undefined): Promise<Status> {
    const query = { details: this.#details, prefix: "", limit: MAX_ROWS };
    const [round, inventory] = await Promise.all([
      reporter && this.#poll(reporter),
      reporter?.hasConsensus && reporter.runtime.state.cluster !== ""
        ? gatherInventory(reporter.runtime, query, ANSWER_TIMEOUT_MS)
        : undefined,
    ]);
    const { self, config, health } = this.#cluster;
    const runtime = reporter?.runtime;
    const atMs = Math.round(runtime?.wallMs() ?? Date.now());
    const tables = tablesOf(runtime && round ? confirmedState(runtime, round) : NO_STATE, {
      known: this.#known(reporter),
      round: round ?? { reports: [], contacts: new Map() },
      atMs,
    });
    const events = [...this.#history ?? [], ...reporter?.journal.upTo(Infinity) ?? []];
    // Without a majority, an evicted voter is listed among the members.
    const evicted = missingMembers(runtime?.state ?? NO_STATE)
      .filter((name) => !tables.members.some((one) => one.name === name));
    return {
      format: 1,
      kind: "cluster",
      clusterName: String(config.clusterName),
      self: self.name,
      atMs,
      coordination: String(config.coordination),
      controller: reporter?.hasConsensus ? confirmedController(runtime)?.name : undefined,
      health: overallHealth(health, tables.members),
      ...tables,
      ...evicted.length > 0 && { evicted },
      events: events.slice(-MAX_EVENTS),
      inventory,
    };
  }

  async #poll(reporter: Reporter): Promise<Round> {
    const { runtime, hasConsensus, firstVersion } = reporter;
    const own = reporter.report({});
    const wantsHistory = this.#history === undefined && firstVersion > 0;
    const request: StatusRequest = {
      viewHash: own.says.viewHash,
      ...(wantsHistory && { eventsUpTo: firstVersion }),
    };
    this.#survey ??= new Survey(runtime.clock, hasConsensus);
    const round = await this.#survey.round(
      own,
      this.#known(reporter).filter(({ name }) => name !== own.name),
      async ({ addr }) => await runtime.rpc.request(addr, STATUS, request),
    );
    if (wantsHistory && round.reports.length > 1) {
      this.#history = round.reports.map(({ events }) => events)
        .reduce((a, b) => b.length > a.length ? b : a);
    }
    return round;
  }

  /** Without a majority the view is stale or empty, so the members that the strategy remembers are included. */
  #known(reporter: Reporter | undefined): readonly Addressed[] {
    const { members, self } = this.#cluster;
    const strategy = reporter?.runtime.strategy;
    const remembered = strategy?.hasQuorum === false ? strategy.remembered?.members ?? [] : [];
    return [...new Map([...members, ...remembered, self].map((one) => [one.name, one])).values()];
  }
}
