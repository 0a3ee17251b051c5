// @ts-nocheck: test code
/**
 * The invariants of Raft, checked after every step of a {@link Cluster}.
 *
 * @module
 */
import type { Cluster } from "./_harness.ts";
import type { Disk, Member } from "./_harness_member.ts";
import type { RaftEffect, RaftInput } from "../contract.ts";
import type { ClusterConfig, Entry, Index, NodeId, Term } from "../entry.ts";
import type { Message } from "../message.ts";

/** Coverage counters, which show that a walk was not vacuous. */
export type Coverage = Record<string, number>;

/** Checks every step of a cluster. A violation throws. */
export class InvariantChecker {
  readonly seen: Coverage = {};
  readonly #cluster: Cluster;
  readonly #incarnations = new Map<NodeId, number>();
  readonly #leaders = new Map<Term, string>();
  readonly #entries = new Map<string, string>();
  readonly #committed = new Map<Index, Term>();
  readonly #reads = new Map<string, Index>();
  readonly #before = new Map<NodeId, { commit: Index; applied: Index; term: Term }>();
  maxCommitted: Index = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    cluster.onStep = (member, input, effects) => this.#check(member, input, effects);
    cluster.onSend = (member, message) => this.#sent(member, message);
    for (const member of cluster.members.values()) this.#enter(member.written.entries, 0, 0);
  }

  /** Starts a new incarnation of a member, discarding its volatile state. */
  restarted(id: NodeId): void {
    this.#incarnations.set(id, (this.#incarnations.get(id) ?? 0) + 1);
    this.#before.delete(id);
    for (const key of this.#reads.keys()) if (key.startsWith(`${id}/`)) this.#reads.delete(key);
  }

  /** Records the minimum index that a new read may return. */
  readRequested(id: NodeId, read: number): void {
    this.#reads.set(`${id}/${read}`, this.maxCommitted);
  }

  /** Increments a coverage counter. */
  cover(what: string): void {
    this.seen[what] = (this.seen[what] ?? 0) + 1;
  }

  #check(member: Member, input: RaftInput, effects: readonly RaftEffect[]): void {
    const { id } = member;
    const status = member.core.status;
    const { written, disk } = member;
    for (const effect of effects) {
      if (effect.type === "persist") {
        if (effect.truncateFrom !== undefined) {
          this.cover("truncated");
          if (status.role === "leader") {
            this.#fail("leader append-only", `${id} truncated its log as leader`);
          }
        }
        if (effect.resetLog) this.cover("reset by a snapshot");
        const first = effect.entries[0];
        if (first !== undefined) {
          this.#enter(effect.entries, first.index - 1, termIn(written, first.index - 1) ?? 0);
        }
      } else if (effect.type === "apply") this.#apply(member, effect.entries);
      else if (effect.type === "readReady") {
        const minIndex = this.#reads.get(`${id}/${effect.read}`);
        if (minIndex === undefined) {
          this.#fail("reads", `${id} completed a read that was never requested`);
        } else if (effect.index < minIndex) {
          this.#fail("reads", `${id} reads at ${effect.index}, ${minIndex} was committed`);
        }
        this.#reads.delete(`${id}/${effect.read}`);
        this.cover(status.role === "leader" ? "read by a leader" : "read by a follower");
      } else if (effect.type === "halt") this.#fail("halt", `${id}: ${effect.detail}`);
      else if (effect.type === "refused") {
        this.#fail("refused", `${id}: ${effect.reason}: ${effect.detail}`);
      } else if (effect.type === "transferEnded" && effect.ok) this.cover("transferred");
      else if (effect.type === "config" && status.config.votersOutgoing.length > 0) {
        this.cover("joint");
      } else if (effect.type === "role" && effect.role === "leader") this.cover("elected");
    }
    this.#progress(member, input);
    if (status.role === "leader") {
      const incarnation = `${id}#${this.#incarnations.get(id) ?? 0}`;
      const known = this.#leaders.get(status.term);
      if (known === undefined) {
        this.#leaders.set(status.term, incarnation);
        this.#complete(member);
      } else if (known !== incarnation) {
        this.#fail("election safety", `${known} and ${incarnation} lead term ${status.term}`);
      }
    }
    const { config } = status;
    for (const learner of config.learners) {
      if (config.voters.includes(learner)) this.#fail("disjoint roles", `${learner} is both`);
    }
    if (disk.hard.term > status.term) this.#fail("term order", `the disk of ${id} is ahead`);
  }

  /** Log Matching: the same index and term imply the same entry and predecessor. */
  #enter(entries: readonly Entry[], prevIndex: Index, prevTerm: Term): void {
    let before = prevTerm;
    let at = prevIndex;
    for (const { index, term, kind, data } of entries) {
      if (index !== ++at) this.#fail("log matching", `found index ${index}, expected ${at}`);
      const what = `${before} ${kind} ${data.join()}`;
      const key = `${index}/${term}`;
      const known = this.#entries.get(key);
      if (known === undefined) this.#entries.set(key, what);
      else if (known !== what) this.#fail("log matching", `${key} is both ${known} and ${what}`);
      before = term;
    }
  }

  /** Checks monotonic values, and that commits are durable on a quorum. */
  #progress(member: Member, input: RaftInput): void {
    const { id, written } = member;
    const {
      commitIndex,
      appliedIndex,
      lastIndex,
      durableIndex,
      term,
      role,
      config,
      snapshotIndex,
    } = member.core.status;
    const before = this.#before.get(id) ?? { commit: 0, applied: 0, term: 0 };
    if (commitIndex < before.commit) this.#fail("index order", `${id} uncommits ${before.commit}`);
    if (appliedIndex < before.applied) {
      this.#fail("index order", `${id} unapplies ${before.applied}`);
    }
    if (term < before.term) this.#fail("term order", `${id} goes back from term ${before.term}`);
    if (commitIndex > lastIndex) {
      this.#fail("index order", `${id} commits ${commitIndex} of ${lastIndex}`);
    }
    if (appliedIndex > commitIndex) {
      this.#fail("index order", `${id} applied an uncommitted entry`);
    }
    // `restored` may be reported before the snapshot's `persisted`.
    if (appliedIndex > Math.max(durableIndex, snapshotIndex)) {
      this.#fail("index order", `${id} applied an entry that is not durable`);
    }
    if (durableIndex > lastIndex) this.#fail("index order", `${id} is durable beyond its log`);
    for (let index = before.commit + 1; index <= commitIndex; index++) {
      const at = termIn(written, index);
      if (at === undefined) continue;
      const known = this.#committed.get(index);
      if (known === undefined) {
        this.#committed.set(index, at);
        if (index > this.maxCommitted) this.maxCommitted = index;
        if (role === "leader" || input.type === "persisted") this.#durable(config, index, at);
      } else if (known !== at) {
        this.#fail("state machine safety", `${index} is committed in terms ${known} and ${at}`);
      }
    }
    this.#before.set(id, { commit: commitIndex, applied: appliedIndex, term });
  }

  #durable(config: ClusterConfig, index: Index, term: Term): void {
    const holds = (id: NodeId) => {
      const disk = this.#cluster.members.get(id)?.disk;
      return disk !== undefined && termIn(disk, index, true) === term;
    };
    for (const half of [config.voters, config.votersOutgoing]) {
      // A later change in the same step may have enlarged the quorum, so the count may be too low.
      const count = half.filter(holds).length;
      if (half.length > 0 && count < (half.length >> 1) + 1 && index >= this.maxCommitted) {
        const enough = this.#cluster.leaders.some((m) => m.core.status.configIndex > index);
        if (!enough) {
          this.#fail("durable quorum", `${index} is committed on ${count} of ${half.join()}`);
        }
      }
    }
  }

  /** Leader Completeness: a new leader has every committed entry. */
  #complete(member: Member): void {
    for (const [index, term] of this.#committed) {
      const storedTerm = termIn(member.written, index, true);
      if (storedTerm !== term) {
        this.#fail(
          "leader completeness",
          `${member.id} leads with ${index}/${storedTerm}, committed is ${term}`,
        );
      }
    }
  }

  /** State Machine Safety: committed entries are applied in order, without gaps. */
  #apply(member: Member, entries: readonly Entry[]): void {
    let next = (member.applying.at(-1) ?? member.applied.at(-1))?.index ?? 0;
    for (const { index, term } of entries) {
      if (index !== ++next) {
        this.#fail("state machine safety", `${member.id} applies ${index}, not ${next}`);
      }
      const known = this.#committed.get(index);
      if (known !== undefined && known !== term) {
        this.#fail(
          "state machine safety",
          `${member.id} applies ${index}/${term}, committed is ${known}`,
        );
      }
      if (termIn(member.disk, index) !== term) {
        this.#fail(
          "applied before durable",
          `${member.id} applies ${index}, which is not on its disk`,
        );
      }
    }
  }

  /** Checks that state is durable before a message asserts it. */
  #sent(member: Member, m: Message): void {
    const { hard } = member.disk;
    if (m.type === "vote" && !m.preVote) {
      if (hard.term < m.term || (hard.term === m.term && hard.votedFor !== m.from)) {
        this.#fail(
          "durable before send",
          `${m.from} campaigns in term ${m.term} that is not durable`,
        );
      }
    } else if (m.type === "voteReply" && !m.preVote && m.granted) {
      if (hard.term < m.term || (hard.term === m.term && hard.votedFor !== m.to)) {
        this.#fail("durable before send", `the vote of ${m.from} for ${m.to} is not durable`);
      }
    } else if (m.type === "appendReply" && !m.rejected && m.index > 0) {
      const storedTerm = termIn(member.disk, m.index, true);
      if (storedTerm === undefined || hard.term < m.term) {
        this.#fail(
          "durable before send",
          `${m.from} acknowledges ${m.index}, which is not durable`,
        );
      }
    }
  }

  #fail(invariant: string, detail: string): never {
    throw new Error(`${invariant}: ${detail}`);
  }
}

/** Returns the term at `index` on a disk. With `covered`, also looks inside its snapshot. */
function termIn(disk: Disk, index: Index, covered = false): Term | undefined {
  const first = disk.entries[0]?.index;
  if (first !== undefined && index >= first) {
    const entry = disk.entries[index - first];
    if (entry !== undefined) return entry.term;
  }
  if (disk.snapshot?.index === index) return disk.snapshot.term;
  if (!covered || disk.snapshot === undefined || disk.snapshot.index < index) return undefined;
  const state = disk.store.get(disk.snapshot.id)?.state;
  return state?.find((entry) => entry.index === index)?.term;
}
