/**
 * The status of a cluster of nodes, which has shares of keys in the place of partitions.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import type { Peer } from "../../shard/peer.ts";
import type { Sharder } from "../../shard/sharder.ts";
import { overallHealth } from "../../dashboard/core/reading.ts";
import type { Report } from "../../dashboard/core/report.ts";
import { Dashboard } from "../../dashboard/dashboard.ts";
import { software } from "../../kit/release.ts";
import type { Health, MemberStatus, Status } from "../../dashboard/status.ts";
import { ANSWER_TIMEOUT_MS, Survey } from "../../dashboard/survey.ts";
import { describeMismatches } from "../view/sharder_check.ts";
import type { NodeJournal } from "./journal.ts";
import type { NodePageOptions } from "./routes.ts";
import { importProblem } from "../../kit/load_module.ts";

/** Maximum peers queried: those whose names follow this node's. */
const MAX_QUERIED_PEERS = 128;
/** The number of keys sampled to estimate shares. */
const SAMPLE_KEYS = 8_192;

/** Creates a node's dashboard. */
export function dashboardOf(journal: NodeJournal, options: NodePageOptions): Dashboard {
  const { node, clock, ended } = journal;
  const { urlOf, fetch = globalThis.fetch } = options;
  const survey = new Survey(clock, false);
  const shares = new WeakMap<Sharder, ReadonlyMap<string, number>>();
  return new Dashboard(async (): Promise<Status> => {
    const local = reportOf(journal);
    const at = node.peers.findIndex(({ self }) => self);
    const others = [
      ...journal.down.values(),
      ...node.peers.slice(at + 1),
      ...node.peers.slice(0, at),
    ]
      .map((peer) => ({ name: peer.name, url: urlOf?.(peer) }))
      .filter(({ url }) => url !== undefined).slice(0, MAX_QUERIED_PEERS);
    const { contacts } = await survey.round(local, others, async ({ url }) => {
      const report = `${url!.replace(/\/$/, "")}/report?view=${local.says.viewHash}`;
      const signal = AbortSignal.timeout(ANSWER_TIMEOUT_MS);
      return await (await fetch(report, { signal, redirect: "error" })).json();
    });
    const { sharder } = node;
    if (!shares.has(sharder)) shares.set(sharder, sharesOf(sharder));
    const memberOf = ({ name, addr, state }: Peer): MemberStatus => ({
      name,
      addr,
      state: journal.down.has(name) ? "down" : state,
      leads: 0,
      holds: 0,
      share: shares.get(sharder)!.get(name) ?? 0,
      ...contacts.get(name),
    });
    const members = [...node.peers, ...journal.down.values()].map(memberOf);
    return {
      format: 1,
      kind: "node",
      clusterName: node.clusterName,
      self: node.name,
      atMs: Date.now(),
      coordination: node.health.gossip,
      wantedReplicas: 0,
      health: overallHealth(healthOf(journal), members),
      members,
      partitions: [],
      moves: [],
      events: [...journal.events],
    };
  }, ended.signal);
}

/** Returns the node's own report. @param knownView The requester's view hash. */
export function reportOf(journal: NodeJournal, knownView?: string): Report {
  const { node, clock, changedMs } = journal;
  const viewHash = node.health.viewHash.toString(16).padStart(8, "0");
  return {
    name: node.name,
    says: { ...software(), viewHash, health: healthOf(journal) },
    viewAgeMs: clock.now() - changedMs,
    outline: viewHash === knownView
      ? undefined
      : { members: node.peers.map(({ name, state }) => [name, state]), leaders: [] },
    moves: [],
    events: [],
  };
}

/** Omits error messages, which may contain a discovery URL with a password. */
function healthOf({ node, down }: NodeJournal): Health {
  const {
    phase,
    admitted,
    isolated,
    minClusterSize,
    states,
    hasLostName,
    healthScore,
    discovery,
    sharderMismatches,
  } = node.health;
  const critical = [
    phase !== "started" && (phase === "created" ? "was not started yet" : "has left"),
    hasLostName && "another process has its name: stop one of them, or rename it",
    isolated && "looks for other nodes, and has never seen one",
    phase === "started" && !admitted && `waits for ${minClusterSize} members (minClusterSize)`,
    states.participant === 0 && "no node is a participant, so keys have no owner",
  ].filter((line) => line !== false);
  const degraded = [
    down.size > 0 && `unreachable: ${listed([...down.keys()], ", ")}`,
    sharderMismatches.length > 0 && describeMismatches(sharderMismatches),
    healthScore > 0 && "responses are slow: this node or its network is overloaded",
    Boolean(discovery?.failures.length) && "the last search for peers had failures: see the log",
    importProblem(() => "this node") ?? false as const,
  ].filter((line) => line !== false);
  return {
    status: critical.length > 0 ? "critical" : degraded.length > 0 ? "degraded" : "healthy",
    ready: phase === "started" && admitted && !hasLostName,
    reasons: [...critical, ...degraded],
  };
}

function sharesOf(sharder: Sharder): ReadonlyMap<string, number> {
  const shares = new Map<string, number>();
  if (!sharder.peers.some(({ state }) => state === "participant")) return shares;
  for (let key = 0; key < SAMPLE_KEYS; key++) {
    const { name } = sharder.lookup(String(key), 1)[0]!;
    shares.set(name, (shares.get(name) ?? 0) + 1 / SAMPLE_KEYS);
  }
  return shares;
}
