// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "../cluster.ts";
import { raft } from "../coordination/embedded.ts";
import { ClusterError } from "../coordination/errors.ts";
import { closeAfterSignal } from "../start/process/signals.ts";
import { addrOf, ledBy, Machines, namesOf, type Running } from "./_harness.ts";

const led = (all: readonly Running[]) => all.reduce((sum, one) => sum + ledBy(one), 0);
const heard = ({ events }: Running, kinds: RegExp) => events.filter((event) => kinds.test(event));
const voters = ({ all }: Machines) =>
  all.filter(({ strategy }) => strategy.hasVote).map(({ cluster }) => cluster.self);

describe("members", () => {
  it("defaults and the member's name can be read before the start, the secret never", async () => {
    await using cluster = new Cluster({ advertiseAddr: "127.0.0.1:1", secret: "hush" });
    const { replicas, minReplicas, evictAfterMs, drainTimeoutMs, leaseMs, hash } = cluster.config;
    assertEquals(
      [replicas, minReplicas, evictAfterMs, drainTimeoutMs, leaseMs, hash],
      [3, 2, 60_000, 25_000, 2_500, "xxh64"],
    );
    assertEquals(
      [cluster.self.name, JSON.stringify(cluster.config).includes("hush")],
      ["127.0.0.1:1", false],
    );
    await using slow = new Cluster({
      advertiseAddr: ":1",
      coordination: raft({ leaseMs: 30_000 }),
    });
    assertEquals(slow.config.evictAfterMs, 120_000);
    assert(
      !String(assertThrows(() => new Cluster({ advertiseAddr: ":1", secret: "hush\nmore" })))
        .includes(
          "hush",
        ),
    );
  });

  for (const leaseMs of [500, 2_500]) {
    it(`others lead within 1.3 leases of ${leaseMs} ms, within two if the controller died`, async () => {
      for (const [victim, leases] of [["c", 1.3], ["a", 2]] as const) {
        const machines = await Machines.with("abc", { raft: { leaseMs } });
        machines.kill(victim);
        await machines.within(leases * leaseMs, () => led(machines.all) === 12);
      }
    });
  }

  it("members with leases of any length stay healthy together, and never lead twice", async () => {
    const machines = await Machines.with("abc");
    const d = machines.start("d", { raft: { leaseMs: 12_000 } });
    await machines.advance(4_000);
    for (let step = 0; step < 10; step++) {
      await machines.advance(500);
      assertEquals([d.cluster.health.status, ledBy(d)], ["healthy", 3]);
    }
    machines.split("d");
    await machines.within(15_000, () => {
      assert(led(machines.all) <= 12);
      return led(machines.all) - ledBy(d) === 12;
    }, 100);
  });

  it("every member gets each membership event once, with the time offline", async () => {
    const machines = await Machines.with("abc", { evictAfterMs: 3_000 });
    const away: (number | undefined)[] = [];
    machines.of("b").cluster.addEventListener("join", ({ detail }) => away.push(detail.offlineMs));
    await machines.time.during(machines.start("d").started);
    machines.kill("d");
    await machines.advance(8_000);
    await machines.time.during(machines.start("d").started);
    await machines.advance(10);
    for (const name of "abc") {
      assertEquals(heard(machines.of(name), / d$/), ["join d", "down d", "leave d", "join d"]);
    }
    assert(away[0] === undefined && Math.abs(away[1]! - 8_000) < 1_000, `${away}`);
  });

  it("a minority says that it is critical and changes nothing; the rest is degraded", async () => {
    const machines = await Machines.with("abc");
    const [a, b] = [machines.of("a"), machines.of("b")];
    const { version } = a.cluster;
    machines.split("a");
    await machines.advance(6_000);
    assertEquals([a.events, a.cluster.version, ledBy(a)], [["healthChange critical"], version, 0]);
    assertEquals(
      [heard(b, /health/), b.cluster.health.reasons],
      [["healthChange degraded"], ["unreachable: a"]],
    );
    machines.split();
    await machines.advance(6_000);
    for (const one of [a, b]) assertEquals(heard(one, /health/).at(-1), "healthChange healthy");
  });

  it("neither a partition between two followers nor a one-hour clock jump marks a member down", async () => {
    const machines = await Machines.with("abc");
    machines.network.reaches = (from, to) => from === to || [from, to].includes(addrOf("a"));
    for (const byMs of [3_600_000, -7_200_000]) {
      for (const name of "ab") machines.of(name).sim.setWall(byMs);
      await machines.advance(4_000);
    }
    machines.split();
    await machines.advance(15_000); // one follower was quarantined
    machines.assertOneCluster("abc");
    assertEquals(machines.all.flatMap((one) => heard(one, /down|leave|join|up/)), []);
  });

  it("five voters span the zones; many crashes cost one lease, and learners are promoted", async () => {
    const machines = new Machines();
    [..."abcdefghi"].forEach((name, i) =>
      machines.start(name, { zone: `zone ${Math.floor(i / 3)}` })
    );
    await machines.advance(4_000);
    assertEquals(
      [voters(machines).length, new Set(voters(machines).map(({ zone }) => zone)).size],
      [5, 3],
    );
    const learners = [..."abcdefghi"].filter((name) => !machines.of(name).strategy.hasVote);
    machines.kill(namesOf(voters(machines).slice(-2)) + learners[0] + learners[1]);
    await machines.within(3_300, () => heard(machines.of("a"), /down/).length === 4);
    await machines.within(1_000, () => voters(machines).length === 5);
  });

  it("with the maximum evictAfterMs, only remove() evicts a member", async () => {
    const machines = await Machines.with("abc", { evictAfterMs: 2 ** 31 });
    const { cluster } = machines.of("a");
    const reasons: string[] = [];
    cluster.addEventListener("leave", ({ detail }) => reasons.push(detail.reason));
    machines.kill("c");
    await machines.advance(65_000);
    await machines.time.during(cluster.remove("c"));
    assertEquals(reasons, ["removed"]);
  });

  it("a persistent member restarts at another address from a snapshot, without replaying events", async () => {
    const machines = await Machines.with("abc", { disk: true, raft: { snapshotEntries: 8 } });
    await machines.time.during(machines.of("a").cluster.pauseRebalancing(60_000));
    machines.kill("c");
    const c = machines.start("c", { on: "x" });
    await machines.advance(6_000);
    assertEquals(
      [c.events, machines.of("b").cluster.members[2]!.addr],
      [["up c", "healthChange healthy"], addrOf("x")],
    );
    machines.kill("a"); // its vote is needed now
    await machines.advance(6_000);
    machines.assertOneCluster("bc");
  });

  it("whenever the controller dies during a join, the newcomer ends as a member", async () => {
    for (let afterMs = 2; afterMs < 9; afterMs++) {
      const machines = await Machines.with("abc", { partitions: 2 });
      machines.start("d");
      await machines.advance(afterMs);
      machines.kill("a");
      await machines.advance(6_000);
      machines.assertOneCluster("bcd");
    }
  });

  it("a paused process loses its leadership by the clock, and the next token is larger", async () => {
    const machines = await Machines.with("abc");
    const { cluster, sim } = machines.of("c");
    const { id } = cluster.partitions.find(({ leader }) => leader!.self)!;
    const { token, signal } = cluster.leadership(id)!;
    sim.pause(4_000);
    await machines.advance(2_300);
    assertEquals([cluster.isLeader(id), signal.aborted], [false, false]);
    await machines.advance(1_701);
    assert(
      signal.aborted && machines.all.some((one) => one.cluster.leadership(id)?.token! > token),
    );
  });

  it("a leadership that ended while the machine slept does not come back when the clock is set back", async () => {
    const machines = await Machines.with("abc");
    const c = machines.of("c");
    machines.split("c");
    c.sim.pause(4_000, { suspended: true });
    await machines.advance(4_001);
    assertEquals(ledBy(c), 0);
    c.sim.setWall(-10_000);
    assertEquals(ledBy(c), 0);
  });

  it("after a signal the last member waits for the one that has just left, but not for ever", async () => {
    const machines = await Machines.with("ab", { drainTimeoutMs: 8_000 });
    const { time } = machines;
    await time.during(machines.of("a").cluster.setting("kept").set(1));
    await time.during(closeAfterSignal(machines.of("a").cluster));
    const closing = closeAfterSignal(machines.of("b").cluster);
    await machines.advance(3_000);
    const { cluster } = machines.start("a");
    await time.during(closing);
    assertEquals([namesOf(cluster.members), cluster.setting("kept").value], ["a", 1]);
    const fromMs = time.nowMs;
    await time.during(closeAfterSignal(cluster));
    assertEquals(Math.round(time.nowMs - fromMs), 8_000);
  });
});

describe("settings", () => {
  it("an update whose response was lost is applied once", async () => {
    const machines = await Machines.with("abc");
    const count = machines.of("c").cluster.setting<number>("count");
    machines.network.reaches = (from, to) => from !== addrOf("a") || to !== addrOf("c");
    const updating = count.update((old = 0) => old + 1);
    await machines.advance(6_000);
    assertEquals(machines.of("b").cluster.setting("count").value, 1);
    machines.split();
    assertEquals([await machines.time.during(updating), count.value], [1, 1]);
  });

  it("the limit counts bytes, and what is just below it arrives", async () => {
    const machines = await Machines.with("ab");
    const setting = machines.of("b").cluster.setting("text");
    await assertRejects(() => setting.set("€".repeat(400_000)), ClusterError, "1 MiB");
    await machines.time.during(setting.set('"'.repeat(524_280)));
    assert(machines.of("a").cluster.setting("text").value === setting.value);
  });

  it("without a majority changes fail after 30 s, or at once by their signal", async () => {
    const machines = await Machines.with("abc");
    machines.split("c");
    machines.kill("ab");
    const setting = machines.of("c").cluster.setting("flag");
    const abort = new AbortController();
    const changes = [setting.set(1), setting.set(2), setting.set(3, { signal: abort.signal })];
    abort.abort(new Error("enough"));
    await assertRejects(() => changes.pop()!, Error, "enough");
    const errors = await machines.time.during(
      Promise.all(changes.map((one) => one.catch((error) => error))),
    );
    assertEquals(errors.map(({ reason, outcome }) => `${reason} ${outcome}`), [
      "noMajority unknown",
      "noMajority not-done",
    ]);
    assert(machines.time.nowMs < 40_000);
  });
});
