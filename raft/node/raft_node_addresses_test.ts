// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { abc, Group, initialVoters, line, refused } from "./_harness_nodes.ts";
import { moveMembers } from "../move_members.ts";
import { recoverCluster } from "../recover_cluster.ts";
import { MemorySnapshotStore } from "../snapshot/memory_snapshot_store.ts";
import { MemoryLogStore } from "../wal/memory_log_store.ts";

/** Addresses that cannot be dialed. */
const WRONG = [
  "http://10.0.0.2",
  "http://10.0.0.2:80",
  "10.0.0.2",
  "10.0.0.2:0",
  "10.0.0:80",
  "0.0.0.0:80",
  "[::]:80",
  "[::ffff:0.0.0.0]:80",
  "0:80",
];

async function bootstrapped(ids = abc) {
  const group = new Group();
  await group.bootstrap(ids);
  const leader = await group.leader();
  await group.time.value(leader.propose(line("x")));
  await group.agree(["x"]);
  return { group, leader };
}

/** Restarts a member at another address. */
async function move(group: Group, id: string, address: string, options = {}) {
  await group.stop(id);
  await group.start(id, { address, ...options });
}

describe("member addresses", () => {
  it("are rejected before proposing if they cannot be dialed", async () => {
    const { group, leader } = await bootstrapped();
    const { configIndex, lastIndex } = leader.status;
    for (const address of WRONG) {
      const voter = { type: "addVoter", id: "d", address } as const;
      const calls = [
        () => leader.addLearner("d", address),
        () => leader.changeMembership([voter]),
      ];
      for (const call of calls) {
        const { outcome, reason, message } = await refused(group, call());
        assertEquals([outcome, reason], ["not-proposed", "configIllegal"]);
        assert(message.includes("an address must"), message);
      }
    }
    assertEquals(leader.status.configIndex, configIndex);
    assertEquals(leader.status.lastIndex, lastIndex);
    await group.close();
  });

  it("are rejected if another member uses them, in any spelling", async () => {
    const { group, leader } = await bootstrapped();
    const other = group.others(leader)[0]!.id;
    for (const address of [`${leader.id}:1`, `${other}:1`, `${other.toUpperCase()}.:1`]) {
      const { message } = await refused(group, leader.addLearner("d", address));
      assert(message.includes("so d cannot use that address"), message);
    }
    const twice = ["d", "e"].map((id) => ({ type: "addLearner", id, address: "[::1]:1" } as const));
    const spelled = [twice[0]!, { ...twice[1]!, address: "[0:0::1]:1" }];
    for (const changes of [twice, spelled]) {
      await refused(group, leader.changeMembership(changes));
    }
    await group.close();
  });

  it("can be reused by a dead member's replacement", async () => {
    const { group, leader } = await bootstrapped();
    const gone = group.others(leader)[0]!.id;
    await group.stop(gone);
    const address = `${gone}:1`;
    await group.start("d", { address });
    await group.time.pass(200);
    await group.time.value(leader.addLearner("d", address));
    await group.agree(["x"], ["d"]);
    const swap = [{ type: "addVoter", id: "d", address }, { type: "remove", id: gone }] as const;
    await group.time.value(leader.changeMembership(swap));
    await group.close();
  });

  it("of initial voters are validated only at the first bootstrap", async () => {
    const group = new Group();
    const shared = [...initialVoters(["a"]), { id: "b", address: "A:1" }];
    const listening = [{ id: "a", address: "0.0.0.0:1" }];
    for (const bootstrap of [shared, listening]) {
      await assertRejects(
        () => group.start("a", { bootstrap }),
        RangeError,
        "Cannot bootstrap a Raft group",
      );
    }
    await group.bootstrap(["a"]);
    await group.leader();
    await group.stop("a");
    await group.start("a", { bootstrap: listening });
    await group.leader();
    await group.close();
  });

  it("of a survivor are checked before its log is opened", async () => {
    for (const address of WRONG) {
      const recovering = recoverCluster({
        id: "a",
        address,
        log: new MemoryLogStore(),
        snapshots: new MemorySnapshotStore(),
        iAcceptThat: "acknowledged writes may be lost and the other members never come back",
      });
      await assertRejects(() => recovering, RangeError, "Cannot recover a cluster as an address");
    }
  });
});

describe("a change that would stop the group", () => {
  it("is rejected when removing a healthy voter of three while another is down", async () => {
    const { group, leader } = await bootstrapped();
    const [healthy, down] = group.others(leader).map(({ id }) => id) as [string, string];
    await group.stop(down);
    await group.time.pass(200);
    const learner = { type: "addLearner", id: healthy, address: `${healthy}:1` } as const;
    for (
      const call of [
        () => leader.remove(healthy),
        () => leader.changeMembership([learner]),
        () => leader.remove(leader.id),
      ]
    ) {
      const { outcome, reason, message } = await refused(group, call());
      assertEquals([outcome, reason], ["not-proposed", "configIllegal"]);
      assert(message.includes(`as ${down} did not respond`), message);
    }
    await group.time.value(leader.remove(down));
    await group.time.value(leader.propose(line("y")));
    await group.close();
  });

  it("is applied with `force`, and recovers once a majority returns", async () => {
    const { group, leader } = await bootstrapped();
    const [healthy, down] = group.others(leader).map(({ id }) => id) as [string, string];
    await group.stop(down);
    await group.time.pass(200);
    const change = leader.remove(healthy, { force: true, timeoutMs: 30_000 });
    change.catch(() => {});
    await group.time.until("the change is active", () => leader.status.config.voters.length === 2);
    await group.start(down);
    await group.leader([leader.id, down]);
    await group.close();
  });

  it("is rejected when adding a voter that is down or never responded", async () => {
    const { group, leader } = await bootstrapped(["a"]);
    const vote = [{ type: "addVoter", id: "b", address: "b:1" }] as const;
    const { message } = await refused(group, leader.changeMembership(vote));
    assert(message.includes("as b did not respond"), message);
    await group.time.value(leader.addLearner("b", "b:1"));
    assertEquals((await refused(group, leader.promote("b"))).reason, "configPending");
    await group.time.pass(200);
    assertEquals((await refused(group, leader.promote("b"))).reason, "configIllegal");
    await group.time.value(leader.remove("b"));
    await group.start("b");
    await group.time.value(leader.changeMembership(vote));
    await group.agree(["x"]);
    await group.close();
  });
});

describe("members at new addresses", () => {
  it("find each other unaided when they move one at a time", async () => {
    const { group } = await bootstrapped();
    for (const round of [1, 2]) {
      for (const id of abc) {
        await move(group, id, `${id}${round}:1`);
        const leader = await group.leader();
        await group.time.value(leader.propose(line(`${id}${round}`)));
        await group.time.until(
          "all members have applied the command",
          () =>
            abc.every((one) => group.members.get(one)!.journal.lines.at(-1) === `${id}${round}`),
        );
      }
    }
    await group.close();
  });

  it("find each other after swapping addresses", async () => {
    const { group } = await bootstrapped();
    for (const id of abc) await group.stop(id);
    const bootstrap = abc.map((id, i) => ({ id, address: `${abc[(i + 1) % 3]}:1` }));
    for (const { id, address } of bootstrap) await move(group, id, address, { bootstrap });
    await group.leader();
    await group.agree(["x"]);
    await group.close();
  });

  it("are found by a `bootstrap` list with the new addresses", async () => {
    const { group } = await bootstrapped();
    for (const id of abc) await group.stop(id);
    const bootstrap = abc.map((id) => ({ id, address: `new-${id}:1` }));
    for (const { id, address } of bootstrap) await move(group, id, address, { bootstrap });
    const leader = await group.leader();
    await group.time.value(leader.propose(line("y")));
    await group.agree(["x", "y"]);
    await group.close();
  });

  it("are found after moveMembers(), and keep their data", async () => {
    const { group, leader: first } = await bootstrapped();
    await group.start("d");
    await group.time.value(first.addLearner("d", "d:1"));
    await group.agree(["x"]);
    const all = [...abc, "d"];
    for (const id of all) await group.stop(id);
    const addresses = Object.fromEntries(all.map((id) => [id, `new-${id}:1`]));
    for (const id of all) {
      const member = group.members.get(id)!;
      const log = new MemoryLogStore(member.log);
      const snapshots = new MemorySnapshotStore(member.snapshots);
      await moveMembers({ log, snapshots, addresses });
      group.members.set(id, { ...member, log, snapshots });
    }
    for (const id of all) await move(group, id, addresses[id]!);
    const leader = await group.leader();
    await group.time.value(leader.propose(line("y")));
    await group.agree(["x", "y"]);
    const changes = abc.map((id) => ({ type: "addVoter", id, address: addresses[id]! } as const));
    await group.time.value(leader.changeMembership(changes));
    assertEquals(leader.status.leader?.address, addresses[leader.id]);
    await group.close();
  });

  it("are not recorded if invalid or for a non-member", async () => {
    const { group } = await bootstrapped();
    await group.stop("a");
    const { log } = group.members.get("a")!;
    for (const addresses of [{ a: "0.0.0.0:1" }, { a: "n:1", b: "N:1" }, { d: "d:1" }]) {
      const stopped = { log: new MemoryLogStore(log), snapshots: new MemorySnapshotStore() };
      await assertRejects(() => moveMembers({ ...stopped, addresses }), RangeError, "Cannot move");
    }
    await group.close();
  });
});
