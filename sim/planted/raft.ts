import type { PlantedBug } from "./patch.ts";

/** The invariants that detect diverging logs or leaders. The first to fail depends on the run. */
const DIVERGENCE = Object.freeze([
  "log-matching",
  "leader-completeness",
  "state-machine-safety",
  "state-machines-equal",
  "committed-is-durable",
  "progress-is-sound",
  "commit-kept",
  "no-halt",
  "starts-again",
  "indices-in-order",
  "terms-grow",
  "history-real-time",
  "history-result",
  "history-exactly-once",
  "commits-own-term",
]);
const TWO_LEADERS = Object.freeze([
  "election-safety",
  "one-vote",
  "elected-by-quorum",
  ...DIVERGENCE,
]);

/** The Raft bugs that the simulator must find. Paths are relative to `raft/`. */
export const raftBugs: readonly PlantedBug[] = Object.freeze([
  {
    name: "vote-asked-before-durable",
    what: "A candidate requests votes before its term and vote are durable.",
    caughtBy: ["durable-before-sent"],
    patches: [{
      file: "core/election.ts",
      search: "else s.outbox.sendDurable(message);",
      replace: "else s.outbox.send(message);",
    }],
  },
  {
    name: "vote-not-written",
    what: "A vote in the current term is granted without being persisted.",
    caughtBy: ["durable-before-sent", ...TWO_LEADERS],
    patches: [{
      file: "core/outbox.ts",
      search: "hard.term !== known.term || hard.votedFor !== known.votedFor;",
      replace: "hard.term !== known.term;",
    }],
  },
  {
    name: "vote-cleared-within-term",
    what: "Stepping down within a term forgets the vote.",
    caughtBy: ["durable-before-sent", ...TWO_LEADERS],
    patches: [{
      file: "core/role.ts",
      search: "  if (term > s.term) {\n    s.term = term;",
      replace: "  if (term >= s.term) {\n    s.term = term;",
    }],
  },
  {
    name: "stale-log-elected",
    what: "A vote is granted without checking the candidate's log (§5.4.1).",
    caughtBy: [...TWO_LEADERS],
    patches: [{
      file: "core/election.ts",
      search: "const granted = free && s.log.isUpToDate(m.lastIndex, m.lastTerm);",
      replace: "const granted = free;",
    }],
  },
  {
    name: "longer-log-elected",
    what: "Logs are compared by their length and not by their last term.",
    caughtBy: [...TWO_LEADERS],
    patches: [{
      file: "core/log.ts",
      search: "return lastTerm > localTerm || (lastTerm === localTerm && lastIndex >= this.last);",
      replace:
        "return lastIndex > this.last || (lastIndex === this.last && lastTerm >= localTerm);",
    }],
  },
  {
    name: "follower-over-commits",
    what: "A follower commits beyond the entries that the append verified.",
    caughtBy: ["commits-compared", ...DIVERGENCE],
    patches: [{
      file: "core/following.ts",
      search: "commitThrough(s, Math.min(m.commit, verified));",
      replace: "commitThrough(s, Math.min(m.commit, s.log.last));",
    }],
  },
  {
    name: "heartbeat-commit-unclipped",
    what: "Heartbeats carry a commit index beyond the follower's match index.",
    caughtBy: ["converges", ...DIVERGENCE],
    patches: [{
      file: "core/leader/sending.ts",
      search: "const commit = Math.min(p.match, s.commit);",
      replace: "const commit = s.commit;",
    }],
  },
  {
    name: "old-term-committed",
    what: "A leader counts replicas of entries of former terms (Figure 8).",
    caughtBy: [...DIVERGENCE],
    patches: [{
      file: "core/leader/committing.ts",
      search: "if (index <= s.commit || s.log.term(index) !== s.term) return false;",
      replace: "if (index <= s.commit) return false;",
    }],
  },
  {
    name: "read-round-unbound",
    what: "A response to an earlier heartbeat round confirms a read.",
    caughtBy: ["read-covers-commits", "history-real-time", "linearizable"],
    patches: [{
      file: "core/leader/replication.ts",
      search: "roundAcknowledged(s, p, m.round);",
      replace: "roundAcknowledged(s, p, s.reads.round);",
    }],
  },
  {
    name: "read-before-own-commit",
    what: "A leader serves reads before committing an entry in its term.",
    caughtBy: ["read-covers-commits", "history-real-time", "linearizable"],
    patches: [{
      file: "core/state.ts",
      search: "return s.log.term(s.commit) === s.term;",
      replace: "return s.term > 0;",
    }],
  },
  {
    name: "lease-without-end",
    what: "A lease lasts for the whole term, regardless of the election timeout.",
    caughtBy: ["read-covers-commits", "history-real-time", "linearizable"],
    patches: [{
      file: "core/lease.ts",
      search: "now < this.#from + this.#durationMs;",
      replace: "now < this.#from + 1000 * this.#durationMs;",
    }],
  },
  {
    name: "lease-not-shortened",
    what: "A lease lasts a full election timeout, ignoring clock drift.",
    caughtBy: ["read-covers-commits", "history-real-time", "linearizable"],
    patches: [{
      file: "core/lease.ts",
      search: "this.#durationMs = leaseMs(settings);",
      replace: "this.#durationMs = settings.electionTimeoutMs;",
    }],
  },
  {
    name: "lease-kept-in-transfer",
    what: "A leader keeps serving lease reads after sending TimeoutNow.",
    caughtBy: ["read-covers-commits", "history-real-time", "linearizable"],
    patches: [{ file: "core/lease.ts", search: "this.#isEnded = true;", replace: "" }],
  },
  {
    name: "joint-left-before-committed",
    what: "A joint configuration is left before it is committed.",
    caughtBy: ["one-config-at-a-time", "quorums-overlap", ...TWO_LEADERS],
    patches: [{
      file: "core/leader/committing.ts",
      search: "!isJoint(latest.config) || latest.index > s.commit) return;",
      replace: "!isJoint(latest.config)) return;",
    }],
  },
  {
    name: "config-not-rolled-back",
    what: "A truncated configuration stays active (thesis §4.1).",
    caughtBy: ["snapshot-config", "one-config-at-a-time", "quorums-overlap", ...TWO_LEADERS],
    patches: [{
      file: "core/following.ts",
      search: "      s.configs.truncate(index);\n",
      replace: "",
    }],
  },
  {
    name: "snapshot-acknowledged-early",
    what: "A snapshot is acknowledged before the log reset is durable.",
    caughtBy: ["durable-before-sent", "progress-is-sound", "committed-is-durable"],
    patches: [{
      file: "core/snapshots.ts",
      search: "  acknowledge(s, m.from, meta.index);\n}",
      replace: "  s.outbox.send({\n" +
        '    type: "appendReply", from: s.id, to: m.from, term: s.term,\n' +
        "    rejected: false, index: meta.index, hintIndex: 0, hintTerm: 0,\n  });\n}",
    }],
  },
  {
    name: "log-not-synced",
    what: "A write is reported as durable without a sync.",
    caughtBy: ["disk-keeps", "starts-again"],
    patches: [{
      file: "wal/core/core.ts",
      search: 'if (staged.sync) steps.push({ type: "sync", file });',
      replace: "",
    }],
  },
  {
    name: "directory-not-synced",
    what: "A new segment is used before its name is durable.",
    caughtBy: ["disk-keeps", "starts-again"],
    patches: [{
      file: "wal/core/core.ts",
      search:
        '{ type: "rename", from: file, to: segment.name },\n        { type: "syncDirectory" },',
      replace: '{ type: "rename", from: file, to: segment.name },',
    }],
  },
  {
    name: "duplicate-append-truncates",
    what: "Every append truncates later entries, even a duplicate.",
    caughtBy: [...DIVERGENCE],
    patches: [{
      file: "core/following.ts",
      search: "while (fresh < entries.length && log.term",
      replace: "while (fresh < 0 && log.term",
    }],
  },
  {
    name: "append-unchecked",
    what: "A follower does not compare the term before the entries (§5.3).",
    caughtBy: [...DIVERGENCE],
    patches: [{
      file: "core/following.ts",
      search: "if (log.term(m.prevIndex) !== m.prevTerm) {",
      replace: "if (log.term(m.prevIndex) === undefined) {",
    }],
  },
  {
    name: "acknowledged-before-durable",
    what: "A follower acknowledges entries before they are on its disk.",
    caughtBy: ["durable-before-sent"],
    patches: [{
      file: "core/following.ts",
      search: 's.outbox.sendDurable({\n    type: "appendReply",\n    from: s.id,\n    to,',
      replace: 's.outbox.send({\n    type: "appendReply",\n    from: s.id,\n    to,',
    }],
  },
  {
    name: "self-counted-before-durable",
    what: "A leader counts itself for entries that its disk does not hold yet.",
    caughtBy: [...DIVERGENCE],
    patches: [{
      file: "core/state.ts",
      search: "  s.outbox.write(entries);",
      replace: "  s.outbox.write(entries);\n" +
        '  if (s.role === "leader") s.tracker.of(s.id)?.acknowledged(s.log.last);',
    }],
  },
  {
    name: "applied-before-durable",
    what: "Entries are applied before they are locally durable.",
    caughtBy: ["indices-in-order"],
    patches: [{
      file: "core/applying.ts",
      search: "const limit = Math.min(s.commit, s.log.durable);",
      replace: "const limit = s.commit;",
    }],
  },
  {
    name: "overwritten-write-acknowledged",
    what: "An overwritten write still advances the durable index.",
    caughtBy: ["durable-before-sent", ...DIVERGENCE],
    patches: [{
      file: "core/log.ts",
      search: "if (write.last > kept) write.last = kept;",
      replace: "",
    }],
  },
  {
    name: "learner-counted",
    what: "Learners count towards the commit quorum.",
    caughtBy: [...DIVERGENCE],
    patches: [{
      file: "core/group/tracker.ts",
      search: "this.#incoming = config.voters.map(",
      replace: "this.#incoming = [...config.voters, ...config.learners].map(",
    }],
  },
  {
    name: "outgoing-half-ignored",
    what: "Elections in a joint configuration ignore the outgoing voters.",
    caughtBy: [...TWO_LEADERS],
    patches: [{
      file: "core/election.ts",
      search: "const result = jointVote(voters, votersOutgoing, s.votes);",
      replace: "const result = jointVote(voters, votersOutgoing.slice(0, 0), s.votes);",
    }],
  },
  {
    name: "change-over-change",
    what: "A configuration change starts while another is uncommitted.",
    caughtBy: ["one-config-at-a-time", "quorums-overlap", ...TWO_LEADERS],
    patches: [{
      file: "core/leader/reconfiguration.ts",
      search: "if (latest.index > s.commit) {",
      replace: "if (latest.index > s.log.last) {",
    }],
  },
  {
    name: "snapshot-of-latest-config",
    what: "A snapshot names the latest configuration and not the one at its index.",
    caughtBy: ["snapshot-config"],
    patches: [{
      file: "core/core.ts",
      search: "= configs.at(index);",
      replace: "= configs.latest;",
    }],
  },
  {
    name: "candidacy-over-candidacy",
    what: "A candidate starts another term before its previous vote is durable.",
    caughtBy: ["converges"],
    patches: [{
      file: "core/core.ts",
      search: "if (s.candidacyToken > 0) resetElectionTimer(s);",
      replace: "if (s.candidacyToken > s.log.token) resetElectionTimer(s);",
    }],
  },
  {
    name: "payload-unchecked",
    what: "Recovery ignores the payload checksum.",
    caughtBy: ["rot-refused", "disk-keeps", "starts-again", ...DIVERGENCE],
    patches: [{
      file: "wal/core/batch.ts",
      search: "if (this.#checksum.compute(this.bytes, from, end, 0) !== header.payloadCrc)",
      replace: "if (end < from)",
    }],
  },
  {
    name: "damage-taken-for-torn",
    what: "A corrupt durable batch is truncated as if it were a torn write.",
    caughtBy: ["rot-refused", "disk-keeps", "starts-again"],
    patches: [{
      file: "wal/core/recover.ts",
      search: "if (later.header.durableSeq >= failed) {",
      replace: "if (later.header.durableSeq < 0) {",
    }],
  },
  {
    name: "wiped-member-welcome",
    what: "A member is accepted with a different storage ID.",
    caughtBy: [...TWO_LEADERS],
    patches: [{
      file: "driver/member_storages.ts",
      search: "if (known === undefined || known.storageId === storageId) return undefined;",
      replace: 'if (known?.storageId !== "") return undefined;',
    }],
  },
  {
    name: "auto-leave-not-retried",
    what: "Only the leader that entered a joint configuration leaves it automatically.",
    caughtBy: ["converges"],
    patches: [{
      file: "core/leader/committing.ts",
      search: "if (!latest.config.autoLeave",
      replace: "if (s.log.term(latest.index) !== s.term || !latest.config.autoLeave",
    }],
  },
  {
    name: "old-append-accepted",
    what: "An append from an earlier term is accepted.",
    caughtBy: [...TWO_LEADERS],
    patches: [{
      file: "core/core.ts",
      search: "else if (m.term < s.term) return",
      replace: 'else if (m.term < s.term && m.type !== "append") return',
    }],
  },
]);
