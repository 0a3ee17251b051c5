import type { PlantedBug } from "./patch.ts";

/** A planted bug for the full-cluster simulation. */
export interface ClusterBug extends Omit<PlantedBug, "caughtBy"> {
  /** Only a violation that contains this string counts: the bug tests one particular check. @default {any violation counts} */
  readonly trips?: string;
}

/** A bug that is one replacement in one file. */
export function bug(
  name: string,
  what: string,
  [file, search, replace]: readonly [string, string, string],
): ClusterBug {
  return { name, what, patches: [{ file, search, replace }] };
}

/** Bugs that the same check must find. */
export function tripping(trips: string, bugs: readonly ClusterBug[]): ClusterBug[] {
  return bugs.map((one) => ({ ...one, trips }));
}

/** The bugs of `Cluster` that the simulator must find. */
export const clusterBugs: readonly ClusterBug[] = Object.freeze([
  {
    ...bug("silent-member-given-up", "A re-bootstrap takes a silent member for gone.", [
      "cluster/coordination/core/bootstrap/bootstrap.ts",
      "members.filter(isGone)",
      "members.filter(goneBy(this.#currentHellos(nowMs), () => true))",
    ]),
    trips: "counts as gone",
  },
  // Leases
  {
    name: "lease-from-response",
    what: "A member counts its lease from the response, not from the request.",
    patches: [{
      file: "cluster/coordination/controller/renewal.ts",
      search: "this.lease.renewed(response.number, leaseStartMs,",
      replace: "this.lease.renewed(response.number, this.lease.timeOf(this.#now()),",
    }],
  },
  {
    name: "lease-overrun",
    what: "A member uses its lease after it has expired.",
    patches: [{
      file: "cluster/coordination/core/timing.ts",
      search: "return 0.9 * leaseMs;",
      replace: "return 1.3 * leaseMs;",
    }],
  },
  {
    name: "wall-clock-ignored",
    what: "A machine that slept keeps an expired lease.",
    patches: [{
      file: "cluster/coordination/core/sessions/lease.ts",
      search: "Math.max(0, stepMs)",
      replace: "0",
    }],
  },
  {
    name: "monotonic-clock-ignored",
    what: "A member whose wall clock was set back keeps an expired lease.",
    patches: [{
      file: "cluster/coordination/core/sessions/lease.ts",
      search: "Math.max(0, stepMs)",
      replace: "stepMs",
    }],
  },
  {
    name: "renewal-unconfirmed",
    what: "A controller renews sessions without verifying its leadership.",
    patches: [{
      file: "cluster/coordination/raft/raft_controller.ts",
      search: "await node.verifyLeader({ timeoutMs: leaseMs });",
      replace: "await Promise.resolve([node, leaseMs]);",
    }],
  },
  {
    name: "renewal-without-majority",
    what: "A controller takes any renewal that names its term as proof of its leadership.",
    patches: [{
      file: "cluster/coordination/raft/raft_controller.ts",
      search: "return 2 * votes.length > config.voters.length;",
      replace: "return votes.length > 0;",
    }],
  },
  // Sessions
  {
    name: "session-expired-early",
    what: "A controller ends sessions after a quarter of a lease.",
    patches: [{
      file: "cluster/coordination/core/sessions/session_expiry.ts",
      search: "timer.elapsedMs >=",
      replace: "4 * timer.elapsedMs >=",
    }],
  },
  {
    name: "ending-session-renewed",
    what: "A session is renewed while its expiry is being committed.",
    patches: [{
      file: "cluster/coordination/core/sessions/session_expiry.ts",
      search: "if (timer.expired) return false;",
      replace: "",
    }],
  },
  {
    name: "session-inherited",
    what: "A restarted process inherits its predecessor's session.",
    patches: [{
      file: "cluster/coordination/core/controller_term.ts",
      search: "record.session.processId !== requester.processId",
      replace: "false",
    }],
  },
  {
    name: "session-outlives-its-cluster",
    what: "Leaderships survive a re-bootstrap.",
    patches: [{
      file: "cluster/coordination/core/reducer/reduce.ts",
      search: '...(state.cluster !== "" && {',
      replace: "...(false && {",
    }],
  },
  {
    name: "restart-stays-in-sync",
    what: "A process that starts without its data counts as in sync.",
    patches: [{
      file: "cluster/coordination/core/reducer/members.ts",
      search: "before.lastProcessId !== undefined && before.lastProcessId !== processId",
      replace: "before.lastProcessId === processId",
    }],
  },
  {
    name: "living-member-removed",
    what: "A member can be evicted while it has a session.",
    patches: [{
      file: "cluster/coordination/core/reducer/members.ts",
      search: "if (member.session !== undefined) return hadDisplaced ? undefined : alive;",
      replace: "",
    }],
  },
  // Releases
  {
    name: "release-before-the-end",
    what: "A leadership is handed off while the application still works under it.",
    patches: [{
      file: "cluster/coordination/leaderships.ts",
      search: "if (ending === undefined) {",
      replace: "if (ending !== null) {",
    }, {
      file: "cluster/coordination/leaderships.ts",
      search: "if (given.requested || this.#ending.has(partition)) continue;",
      replace: "if (given.requested) continue;",
    }],
  },
  {
    name: "release-while-leading",
    what: "A member keeps leading a partition after releasing it.",
    patches: [{
      file: "cluster/coordination/leaderships.ts",
      search: "if (leadership !== undefined) this.#end(partition, leadership);",
      replace: "void leadership;",
    }],
  },
  {
    name: "single-release-forgotten",
    what: "The release of a single leadership is never sent.",
    patches: [{
      file: "cluster/coordination/leaderships.ts",
      search: "if (epochs.length > 0) this.#options.release(epochs);",
      replace: "if (epochs.length > 1) this.#options.release(epochs);",
    }],
  },
  // Bootstrap
  {
    name: "unreachable-seed-ignored",
    what: "A cluster is bootstrapped while a seed is only unreachable.",
    patches: [{
      file: "cluster/coordination/core/bootstrap/bootstrap.ts",
      search: "!responded(addr) && !(majorityResponds && this.#replies.get(addr)?.refused)",
      replace: "!responded(addr) && !majorityResponds",
    }],
  },
  {
    name: "lost-with-one-voter",
    what: "A cluster counts as lost as soon as one voter is gone.",
    trips: "whose majority is running",
    patches: [{
      file: "cluster/coordination/core/bootstrap/evidence.ts",
      search: "!isGone(voter)).length <= known.voters.length / 2",
      replace: "!isGone(voter)).length < known.voters.length",
    }],
  },
  {
    name: "oldest-state-survives",
    what: "The member with the oldest state re-bootstraps the cluster.",
    patches: [{
      file: "cluster/coordination/core/bootstrap/evidence.ts",
      search: "? order > 0",
      replace: "? order < 0",
    }],
  },
  {
    name: "every-member-bootstraps",
    what: "Every member bootstraps, whatever its rank.",
    patches: [{
      file: "cluster/coordination/core/bootstrap/bootstrap.ts",
      search: "hellos.find((one) => isBefore(one, own));",
      replace: "hellos.find((one) => isBefore(one, own) && one.processId === own.processId);",
    }],
  },
  {
    name: "successor-ignored",
    what: "A survivor re-bootstraps a lost cluster although another one has done so.",
    patches: [{
      file: "cluster/coordination/core/bootstrap/bootstrap.ts",
      search: "      .filter(({ processId }) => processId !== own.processId);\n" +
        "    const probers = this.#probers.recent(nowMs, BOOTSTRAP_TIMES.probeTtlMs);",
      replace: "      .filter(({ processId }) => processId !== own.processId).map(hide);\n" +
        "    const probers = this.#probers.recent(nowMs, BOOTSTRAP_TIMES.probeTtlMs).map(hide);\n" +
        "    function hide(one: Hello): Hello {\n" +
        "      const isNew = one.cluster && own.cluster && isAfter(one.cluster.id, own.cluster.id);\n" +
        "      return isNew ? { ...one, cluster: undefined } : one;\n" +
        "    }",
    }],
  },
  // Hooks
  {
    name: "hooks-overlap",
    what: "A hook is called for a partition while another one runs for it.",
    patches: [{
      file: "cluster/member/core/hook_queue.ts",
      search: "if (wanted === undefined || running !== undefined || notBeforeMs > nowMs) continue;",
      replace: "if (wanted === undefined || running === wanted || notBeforeMs > nowMs) continue;",
    }],
  },
  {
    name: "failure-counts",
    what: "A replica counts as in sync though its hook failed.",
    patches: [{
      file: "cluster/member/core/hook_queue.ts",
      search: "if (!succeeded) {",
      replace: "if (succeeded === undefined) {",
    }],
  },
  {
    name: "initialized-twice",
    what: "Two concurrent initializations of a partition both succeed.",
    patches: [{
      file: "cluster/coordination/core/reducer/draft.ts",
      search: "const behind = begins",
      replace: "const behind = begins === undefined",
    }, {
      file: "cluster/coordination/core/reducer/reduce.ts",
      search: 'if (how === "begun" && record.inSync.length > 0) continue;',
      replace: "void how;",
    }],
  },
  {
    name: "restarts-empty-while-down",
    what: "A partition restarts empty while its replicas are down.",
    patches: [{
      file: "cluster/member/handoff/assignments.ts",
      search: "from.length === 0 && sources?.startsEmpty === false;",
      replace: "from === undefined;",
    }, {
      file: "cluster/coordination/core/reducer/reduce.ts",
      search: 'if (how === "begun" && record.inSync.length > 0) continue;',
      replace: "void how;",
    }],
  },
  // Planning
  {
    name: "never-balanced",
    what: "Only repairs move replicas.",
    patches: [{
      file: "cluster/coordination/core/replicas/rebalancer.ts",
      search: "const mayBalance = nowMs >= this.deadline &&",
      replace: "const mayBalance = nowMs < 0 &&",
    }],
  },
  {
    name: "weight-zero-assigned",
    what: "A member with weight 0 is assigned partitions.",
    patches: [{
      file: "cluster/coordination/core/replicas/planning.ts",
      search: "? 0 : member.weight,",
      replace: "? 0 : Math.max(1, member.weight),",
    }],
  },
  {
    name: "drain-forgotten",
    what: "A drained member regains its weight with its next session.",
    trips: "was drained",
    patches: [{
      file: "cluster/coordination/core/reducer/members.ts",
      search: "(before.lastProcessId ?? processId) === processId && { weight }",
      replace: "before.lastProcessId === undefined && { weight }",
    }],
  },
  {
    name: "lost-while-one-is-left",
    what: "A partition is declared lost while an in-sync replica is only unreachable.",
    trips: "it is declared lost despite",
    patches: [{
      file: "cluster/coordination/core/replicas/rebalancer.ts",
      search: "for (const partition of lost) {",
      replace: "const live = new Set(holders.map(({ id }) => id));\n" +
        "    const gone = state.partitions.flatMap(({ inSync }, id) =>\n" +
        "      inSync.some(({ member }) => live.has(member)) ? [] : id);\n" +
        "    for (const partition of [...lost, ...gone]) {",
    }],
  },
  {
    name: "eviction-drops-all-replicas",
    what: "Removing a member also removes the other replicas of its partitions.",
    trips: "all live in-sync replicas were dropped",
    patches: [{
      file: "cluster/coordination/core/reducer/draft.ts",
      search: "this.setPartition(partition, { inSync, lagging });",
      replace: "this.setPartition(partition, { inSync: record.hasData ? [] : inSync, lagging });",
    }],
  },
  // Settings
  {
    name: "update-repeated",
    what: "A setting update is applied again after its response is lost.",
    patches: [{
      file: "cluster/coordination/core/reducer/reduce.ts",
      search: "sequence >= id[1]",
      replace: "sequence > id[1]",
    }],
  },
  {
    name: "update-unconditional",
    what: "A setting update overwrites a concurrent one.",
    patches: [{
      file: "cluster/coordination/core/reducer/reduce.ts",
      search: "expectedVersion !== (before?.version ?? 0)",
      replace: "expectedVersion < 0",
    }],
  },
  // Events
  {
    name: "down-event-missing",
    what: "No event reports that a member is down.",
    patches: [{
      file: "cluster/member/monitoring/events.ts",
      search: 'else if (was.live && !member.live) emit("down", { member });',
      replace: "",
    }],
  },
]);
