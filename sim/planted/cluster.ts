import type { PlantedBug } from "./patch.ts";

/** A bug in whole clusters. */
export interface ClusterBug extends Omit<PlantedBug, "caughtBy"> {
  /** Only a violation that contains this string counts: the bug tests one particular check. @default {any violation counts} */
  readonly trips?: string;
}

/** The bugs of `Cluster` that the simulator must find. */
export const clusterBugs: readonly ClusterBug[] = Object.freeze([
  // Leases
  {
    name: "belief-from-the-answer",
    what: "A member believes in its session from when the answer came, not from when it asked.",
    patches: [{
      file: "coordination/controller/session.ts",
      search: "this.#lease.renewed(answer.number, asked);",
      replace: "this.#lease.renewed(answer.number, this.#now());",
    }],
  },
  {
    name: "belief-beyond-the-lease",
    what: "A member believes in its session for longer than the lease.",
    patches: [{
      file: "coordination/core/lease.ts",
      search: "const BELIEF = 0.9;",
      replace: "const BELIEF = 1.3;",
    }],
  },
  {
    name: "wall-clock-ignored",
    what: "A machine that slept still believes in its session.",
    patches: [{
      file: "coordination/core/lease.ts",
      search: "return monotonicMs < this.#monotonicMs && wallMs < this.#wallMs;",
      replace: "return monotonicMs < this.#monotonicMs;",
    }],
  },
  {
    name: "monotonic-clock-ignored",
    what: "A member whose wall clock was set back still believes in its session.",
    patches: [{
      file: "coordination/core/lease.ts",
      search: "return monotonicMs < this.#monotonicMs && wallMs < this.#wallMs;",
      replace: "return wallMs < this.#wallMs;",
    }, {
      file: "coordination/core/lease.ts",
      search: "wallMs + 1 + this.#monotonicMs - monotonicMs",
      replace: "Infinity",
    }],
  },
  {
    name: "renewal-unconfirmed",
    what: "A controller renews sessions without asking whether it still leads.",
    patches: [{
      file: "coordination/raft/raft_controller.ts",
      search: "await node.verifyLeader({ timeoutMs: leaseMs });",
      replace: "await Promise.resolve([node, leaseMs]);",
    }],
  },
  // Sessions
  {
    name: "impatient-controller",
    what: "A controller ends sessions after a quarter of a lease.",
    patches: [{
      file: "coordination/core/session_expiry.ts",
      search: "heard.silentMs >=",
      replace: "4 * heard.silentMs >=",
    }],
  },
  {
    name: "ending-session-renewed",
    what: "A session is renewed though its end is under way.",
    patches: [{
      file: "coordination/core/session_expiry.ts",
      search: "if (heard.ending) return false;",
      replace: "",
    }],
  },
  {
    name: "session-inherited",
    what: "A process gets the session of the one before it.",
    patches: [{
      file: "coordination/core/controller_term.ts",
      search: "record.session.start !== asker.start",
      replace: "false",
    }],
  },
  {
    name: "session-outlives-its-cluster",
    what: "What was led in a lost cluster is led on in the one that follows it.",
    patches: [{
      file: "coordination/core/reduce.ts",
      search: '...(state.cluster !== "" && {',
      replace: "...(false && {",
    }],
  },
  {
    name: "restart-keeps-copies",
    what: "A process that starts without its data counts as a holder.",
    patches: [{
      file: "coordination/core/reduce_members.ts",
      search: "before.lastStart !== undefined && before.lastStart !== start",
      replace: "before.lastStart === start",
    }],
  },
  {
    name: "living-member-removed",
    what: "A member can be taken out while it has a session.",
    patches: [{
      file: "coordination/core/reduce.ts",
      search: "if (member.session !== undefined) return alive;",
      replace: "",
    }],
  },
  // Releases
  {
    name: "release-before-the-end",
    what: "A leadership is handed on while the application still works under it.",
    patches: [{
      file: "coordination/leaderships.ts",
      search: "if (ending === undefined) {",
      replace: "if (ending !== null) {",
    }, {
      file: "coordination/leaderships.ts",
      search: "if (given.asked || this.#ending.has(partition)) continue;",
      replace: "if (given.asked) continue;",
    }],
  },
  {
    name: "release-while-leading",
    what: "A member believes in a leadership that it gives up until the others have it.",
    patches: [{
      file: "coordination/leaderships.ts",
      search: "if (leadership !== undefined) this.#end(partition, leadership);",
      replace: "void leadership;",
    }],
  },
  {
    name: "single-release-forgotten",
    what: "Who gives up one leadership alone does not tell.",
    patches: [{
      file: "coordination/leaderships.ts",
      search: "if (tokens.length > 0) this.#options.release(tokens);",
      replace: "if (tokens.length > 1) this.#options.release(tokens);",
    }],
  },
  // Founding
  {
    name: "silence-is-absence",
    what: "A cluster is founded though a seed is silent, not gone.",
    patches: [{
      file: "coordination/core/bootstrap/bootstrap.ts",
      search: "!has(addr) && !(most && this.#replies.get(addr)?.refused)",
      replace: "!has(addr) && !most",
    }],
  },
  {
    name: "lost-with-one-voter",
    what: "A cluster counts as lost as soon as one voter is gone.",
    patches: [{
      file: "coordination/core/bootstrap/evidence.ts",
      search: "!isGone(voter)).length <= known.voters.length / 2",
      replace: "!isGone(voter)).length < known.voters.length",
    }],
  },
  {
    name: "oldest-state-survives",
    what: "Who has the oldest state goes on with what is left of a cluster.",
    patches: [{
      file: "coordination/core/bootstrap/evidence.ts",
      search: "? order > 0",
      replace: "? order < 0",
    }],
  },
  {
    name: "everybody-founds",
    what: "Nobody lets another one begin the cluster.",
    patches: [{
      file: "coordination/core/bootstrap/bootstrap.ts",
      search: "const before = hellos.find((one) => isBefore(one, own));",
      replace:
        "const before = hellos.find((one) => isBefore(one, own) && one.start === own.start);",
    }],
  },
  // Hooks
  {
    name: "hooks-overlap",
    what: "A hook is called for a partition while another one runs for it.",
    patches: [{
      file: "cluster/core/hook_queue.ts",
      search: "if (wanted === undefined || running !== undefined || notBeforeMs > nowMs) continue;",
      replace: "if (wanted === undefined || running === wanted || notBeforeMs > nowMs) continue;",
    }],
  },
  {
    name: "failure-counts",
    what: "A copy counts as whole though its hook failed.",
    patches: [{
      file: "cluster/core/hook_queue.ts",
      search: "if (!succeeded) {",
      replace: "if (succeeded === undefined) {",
    }],
  },
  {
    name: "two-beginnings",
    what: "Of two members that begin a partition at the same time both count.",
    patches: [{
      file: "coordination/core/draft.ts",
      search: "const behind = begins",
      replace: "const behind = begins === undefined",
    }, {
      file: "coordination/core/reduce.ts",
      search: 'if (how === "begun" && record.synced.length > 0) continue;',
      replace: "void how;",
    }],
  },
  {
    name: "copied-from-the-silent",
    what: "A partition begins anew while whoever has its data is down.",
    patches: [{
      file: "cluster/handoff/assignments.ts",
      search: "from.length === 0 && sources?.begins === false;",
      replace: "from === undefined;",
    }, {
      file: "coordination/core/reduce.ts",
      search: 'if (how === "begun" && record.synced.length > 0) continue;',
      replace: "void how;",
    }],
  },
  // Planning
  {
    name: "never-balanced",
    what: "Nothing moves but to repair.",
    patches: [{
      file: "coordination/core/control.ts",
      search: "const mayBalance = nowMs >= this.deadline &&",
      replace: "const mayBalance = nowMs < 0 &&",
    }],
  },
  {
    name: "no-share-may-hold",
    what: "Who has no share is given partitions.",
    patches: [{
      file: "coordination/core/planning.ts",
      search: 'weight: member.leaving === "for-good" ? 0 : member.weight,',
      replace: 'weight: member.leaving === "for-good" ? 0 : Math.max(1, member.weight),',
    }],
  },
  {
    name: "lost-while-one-is-left",
    what: "A partition is given up while somebody has everything, but is silent.",
    trips: "it is given up though",
    patches: [{
      file: "coordination/core/control.ts",
      search: "for (const partition of lost) {",
      replace: "const live = new Set(holders.map(({ id }) => id));\n" +
        "    const gone = state.partitions.flatMap(({ synced }, id) =>\n" +
        "      synced.some(({ member }) => live.has(member)) ? [] : id);\n" +
        "    for (const partition of [...lost, ...gone]) {",
    }],
  },
  {
    name: "eviction-drops-all-replicas",
    what: "Removing a member also removes the other replicas of its partitions.",
    trips: "keeps it, though they live",
    patches: [{
      file: "coordination/core/draft.ts",
      search: "this.setPartition(partition, { synced, behind });",
      replace: "this.setPartition(partition, { synced: record.data ? [] : synced, behind });",
    }],
  },
  // Settings
  {
    name: "update-repeated",
    what: "An update of a setting whose answer was lost happens again.",
    patches: [{
      file: "coordination/core/reduce.ts",
      search: "sequence >= id[1]",
      replace: "sequence > id[1]",
    }],
  },
  {
    name: "update-unconditional",
    what: "An update of a setting overwrites one that came between.",
    patches: [{
      file: "coordination/core/reduce.ts",
      search: "on !== (before?.number ?? 0)",
      replace: "on < 0",
    }],
  },
  // Events
  {
    name: "silent-death",
    what: "Nobody is told that a member is down.",
    patches: [{
      file: "cluster/observe/events.ts",
      search: 'else if (was.live && !member.live) tell("down", { member });',
      replace: "",
    }],
  },
]);
