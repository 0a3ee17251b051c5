// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Group, initialVoters, line, type MemberOptions, wrapped } from "./_harness_nodes.ts";
import type { MemberChange } from "../core/contract.ts";
import { ProposalError } from "../errors.ts";
import type { LogStore } from "../log_store.ts";
import type { RaftNode } from "./raft_node.ts";
import { seeded } from "../../kit/pure/_harness_seeded.ts";

/** A command's outcome. */
type Outcome = { readonly position: number } | "not-proposed" | "dropped" | "unknown";

/**
 * Runs real nodes through partitions, restarts, transfers and snapshots while all propose and read.
 *
 * - `wipes`: a minority re-bootstraps with empty disks under its old IDs, and callers retry unknown
 *   outcomes with sessions.
 * - `changes`: three nodes bootstrap the group, and members are added, removed and replaced.
 * - `slow`: the network, disks and state machines add latency, some calls have short timeouts, and
 *   stopped nodes lose their in-flight writes.
 */
async function runSeed(
  seed: number,
  { wipes = false, changes = false, slow = false } = {},
): Promise<void> {
  const random = seeded(seed);
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)]!;
  const ids = !changes && random() < 0.5 ? ["a", "b", "c"] : ["a", "b", "c", "d", "e"];
  const first = changes ? ids.slice(0, 3) : ids;
  const group = new Group();
  const { time } = group;
  /** Returns a latency source with a random bound of up to 12 ms, and rare spikes. */
  const slowness = (maxMs = random() * 12) => () => random() * (random() < 0.003 ? 300 : maxMs);
  const diskMs = slow ? slowness() : () => 0;
  if (slow) group.latencyMs = slowness();
  const options: MemberOptions = {
    forwardProposals: random() < 0.5,
    snapshotEntries: 10 + Math.floor(random() * 20),
    trailingEntries: Math.floor(random() * 5),
    maxBatchCommands: random() < 0.3 ? 1 : 100,
    timeoutMs: slow ? 5_000 : 800,
    enqueueTimeoutMs: slow ? 2_000 : 400,
    leaseReads: seed % 3 === 0,
  };
  const knownCounts = new Map<string, number>();
  const optionsOf = (id: string): MemberOptions => ({
    ...options,
    ...(first.includes(id) && { bootstrap: initialVoters(first) }),
    wrapLog: (log) => {
      const remember = log.remember.bind(log);
      log.remember = async (storages) => {
        await remember(storages);
        knownCounts.set(id, storages.length);
      };
      return slow ? slowed(log) : log;
    },
  });
  const slowed = (log: LogStore) => {
    const later = time.inOrder(diskMs);
    const soon = (act: () => Promise<void>) =>
      new Promise<void>((resolve, reject) => later(() => act().then(resolve, reject)));
    return wrapped(log, {
      persist: (effect) => soon(() => log.persist(effect)),
      compact: (through) => soon(() => log.compact(through)),
    });
  };
  for (const id of ids) await time.value(group.start(id, optionsOf(id)));
  const wiped = new Set<string>();
  if (wipes) { // a wipe is detectable only after storage IDs are exchanged
    await time.until(
      "all storage IDs are known",
      () => ids.every((id) => knownCounts.get(id) === ids.length - 1),
    );
  }

  const outcomes = new Map<string, Outcome>();
  const acknowledged = new Set<string>();
  const calls = new Set<Promise<void>>();
  const faults: string[] = [];
  const track = (call: Promise<void>) => {
    const tracked = call.catch((error) => void faults.push(String(error))).finally(() =>
      calls.delete(tracked)
    );
    calls.add(tracked);
  };
  const propose = async (id: string, text: string) => {
    const session = wipes ? { client: `client ${text.length}`, sequence: Number(text) } : undefined;
    for (let tries = wipes ? 4 : 1; tries > 0; tries--) {
      try {
        const node = group.members.get(id)?.node ?? group.nodes[0]!;
        const { result } = await node.propose(line(text), {
          ...(session && { session }),
          ...(slow && random() < 0.3 && { timeoutMs: 1 + random() * 300 }),
        });
        outcomes.set(text, { position: result });
        acknowledged.add(text);
        return;
      } catch (error) {
        assert(error instanceof ProposalError, String(error));
        // An earlier attempt's outcome stays unknown.
        if (outcomes.get(text) !== "unknown") outcomes.set(text, error.outcome);
        if (session !== undefined) id = pick(ids);
      }
    }
  };
  const read = async (id: string) => {
    const before = [...acknowledged];
    const node = group.node(id);
    const { journal } = group.members.get(id)!;
    try {
      await node.readIndex({ timeoutMs: 300 });
    } catch {
      return;
    }
    const { lines } = journal;
    for (const text of before) {
      if (!lines.includes(text)) faults.push(`${id} read without ${text}, which was acknowledged`);
    }
  };

  let changed = 0;
  const change = async (leader: RaftNode<number>) => {
    const { voters } = leader.status.config;
    const [one, other] = [pick(ids), pick(ids)];
    const requested: MemberChange[] = [
      pick([
        { type: "remove", id: one },
        { type: "addVoter", id: one, address: `${one}:1` },
        { type: "addLearner", id: one, address: `${one}:1` },
      ]),
    ];
    if (one !== other && random() < 0.5) {
      requested.push({ type: "addVoter", id: other, address: `${other}:1` });
    }
    const left = new Set(voters);
    for (const { type, id } of requested) type === "addVoter" ? left.add(id) : left.delete(id);
    if (left.size < 2) return;
    try {
      await leader.changeMembership(requested);
      changed++;
    } catch (error) {
      assert(error instanceof ProposalError, String(error));
    }
  };

  let number = 0;
  let isolated: readonly string[] = [];
  let stopped: string | undefined;
  for (let step = 0; step < 120; step++) {
    const running = ids.filter((id) => id !== stopped);
    const dice = random();
    if (dice < 0.6) {
      for (let n = Math.floor(random() * 4); n >= 0; n--) {
        track(propose(pick(running), `${++number}`));
      }
    } else if (dice < 0.75) track(read(pick(running)));
    else if (dice < 0.8) {
      for (const id of isolated) group.heal(id);
      isolated = random() < 0.3 ? [] : ids.filter(() => random() < 0.4);
      for (const id of isolated) group.isolate(id);
    } else if (dice < 0.85) {
      if (stopped === undefined) await time.value(group.stop(stopped = pick(ids)));
      else {
        if (wipes && wiped.size < (ids.length - 1) / 2 && random() < 0.7) wiped.add(stopped);
        if (wiped.has(stopped)) group.wipe(stopped);
        await time.value(group.start(stopped, optionsOf(stopped)));
        stopped = undefined;
      }
    } else if (dice < 0.88) {
      group.node(pick(running)).transferLeadership().catch(() => {});
    } else if (dice < 0.9) group.node(pick(running)).snapshot().catch(() => {});
    else if (dice < 0.92) group.node(pick(running)).campaign();
    else if (changes) {
      const leader = group.nodes.find(({ status }) => status.role === "leader");
      if (leader !== undefined) track(change(leader));
    }
    if (slow && random() < 0.1) {
      const { journal } = group.members.get(pick(running))!;
      journal.blocker = new Promise<void>((resolve) => void time.setTimer(random() * 200, resolve))
        .then(() => void (journal.blocker = undefined));
    }
    await time.pass(Math.floor(random() * 40));
  }
  for (const id of isolated) group.heal(id);
  if (stopped !== undefined) await time.value(group.start(stopped, optionsOf(stopped)));
  await time.until("all calls end", () => calls.size === 0);
  await time.pass(500); // lets any leadership transfer finish
  const leader = await time.until("a stable leader exists", () => {
    const leaders = group.nodes.filter(({ status }) => status.role === "leader");
    const latest = leaders.sort((a, b) => b.status.term - a.status.term)[0];
    return latest?.status.configCommitted && latest;
  });
  await time.value(leader.barrier());
  const { lines } = group.members.get(leader.id)!.journal;
  const { voters, learners } = leader.status.config;
  await group.agree(lines, [...voters, ...learners].filter((id) => !wiped.has(id)));
  for (const id of wiped) assertEquals(group.members.get(id)!.journal.lines, [], `${id} is fenced`);

  assertEquals(faults, []);
  assert(acknowledged.size > (changes ? 0 : 10), `too few commits: ${acknowledged.size}`);
  assert(!changes || changed > 0, "members changed");
  assertEquals(new Set(lines).size, lines.length, "nothing is applied twice");
  for (const [text, recorded] of outcomes) {
    if (typeof recorded === "object") {
      assertEquals(lines[recorded.position - 1], text, `position of ${text}`);
    } else if (recorded !== "unknown") {
      assert(!lines.includes(text), `${text} was ${recorded} but applied`);
    }
  }
  for (const node of group.nodes) assertEquals(node.failure, undefined);
  await time.value(group.close());
}

describe("RaftNode under faults", () => {
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it(`stays consistent with slow I/O (seed ${seed})`, () =>
      runSeed(seed, { slow: true, wipes: seed % 3 === 1, changes: seed % 3 === 2 }));
  }
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it(`stays consistent (seed ${seed})`, () => runSeed(seed));
  }
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it(`stays consistent with wiped disks and retries (seed ${seed})`, () =>
      runSeed(seed, { wipes: true }));
  }
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    it(`stays consistent with membership changes (seed ${seed})`, () =>
      runSeed(seed, { changes: true }));
  }
});
