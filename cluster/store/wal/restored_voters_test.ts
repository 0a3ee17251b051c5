// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it as test } from "node:test";
import { addrOf, Machines } from "../../acceptance/_harness.ts";
import { VERSIONS_PER_SECOND } from "../../coordination/core/versions.ts";
import { range } from "../_harness.ts";
import { runtimeOf, withDisks } from "./_harness.ts";

const KEYS = range(24).map((i) => `key${i}`);
const ends = [];

function it(name, body) {
  test(name, () => body().finally(() => ends.splice(0).forEach((end) => end())));
}

/** A running cluster. `boot` starts groups of names, such as "b,ad", one after another. */
async function running(first = "abc") {
  const { world, disks, skewsMs, join, end } = withDisks();
  ends.push(end);
  const members = new Map();
  const start = (names) =>
    Promise.all([...names].map(async (name) => {
      members.delete(name);
      members.set(name, await join(name));
    }));
  const write = async (name, value) => {
    await Promise.all(KEYS.map((key) => members.get(name).store("s").set(key, value)));
    await world.advance(1_000);
  };
  const boot = async (order, delayMs) => {
    for (const names of order.split(",")) {
      start(names).catch(() => {});
      await world.advance(delayMs);
    }
    await world.advance(30_000);
  };
  const read = (names) =>
    Promise.all([...names].map(async (name) => {
      const member = members.get(name);
      if (!member?.health.ready) return `${name} is not ready`;
      return [...new Set(await Promise.all(KEYS.map((key) => member.store("s").get(key))))].join();
    }));
  const snapshot = () => new Map([...disks].map(([name, disk]) => [name, disk.snapshot()]));
  const crash = (names) => [...names].forEach((name) => world.crash(name));
  await start(first);
  await world.advance(15_000);
  return { world, members, skewsMs, start, write, boot, read, snapshot, crash };
}

describe("a restored voter that elects a member which had lagged and never restarted", () => {
  for (const [lagging, intact, restored] of ["bac", "cab"]) {
    for (const pattern of ["R,Id", "R,d,I", "d,R,I", "I,R,d"]) {
      const order = pattern.replace("R", restored).replace("I", intact);
      it(`loses to the intact voters, with "${lagging}" lagging and the boot order ${order}`, async () => {
        const { world, start, write, boot, read, snapshot, crash } = await running();
        await write("a", "open");
        const restore = snapshot().get(restored);
        world.split([lagging], [intact, restored]);
        const joining = start("d");
        await world.advance(100);
        world.split([lagging], [intact, restored, "d"]);
        await Promise.all([joining, world.advance(90_000)]);
        await write(intact, "paid");
        crash([intact, restored, "d"]);
        restore();
        world.split();
        await world.advance(3_000);
        await boot(order, 4_000);
        assertEquals(await read("abcd"), ["paid", "paid", "paid", "paid"]);
      });
    }
  }
});

describe("a new controller that never restarted", () => {
  const skippedMinutes = (member) =>
    (runtimeOf(member).state.gaps ?? []).map(([from, to]) =>
      Math.round((to - from) / VERSIONS_PER_SECOND / 60)
    );

  it("skips no versions while it holds its lease", async () => {
    const { world, members, write, crash } = await running();
    crash("a");
    await world.advance(10_000);
    await write("b", "paid");
    assertEquals(skippedMinutes(members.get("b")), []);
  });

  it("ignores a jump of its clock when it skips versions after an outage", async () => {
    const { world, members, skewsMs } = await running();
    for (const name of "abc") skewsMs.set(name, 3_600_000);
    world.split(["a"], ["b"], ["c"]);
    await world.advance(40_000);
    world.split();
    await world.advance(10_000);
    assertEquals(skippedMinutes(members.get("b")), [1]);
  });
});

describe("a restart under a clock that is centuries ahead", () => {
  it("leaves a cluster that serves once the clock is right", async () => {
    const { skewsMs, write, boot, read, crash } = await running();
    await write("a", "paid");
    for (const skewMs of [285 * 365 * 86_400_000, 0]) {
      crash("abc");
      for (const name of "abc") skewsMs.set(name, skewMs);
      await boot("abc", 0);
    }
    assertEquals(await read("abc"), ["paid", "paid", "paid"]);
  });
});

describe("a majority that is restored from before a member took over replicas", () => {
  const changes = {
    "ab": (members) => members.get("c").leave(),
    "abc": (members) => members.get("a").drain("c"),
  };
  async function restored(names, stopped) {
    const cluster = await running();
    const { world, members, start, write, snapshot, crash } = cluster;
    await write("a", "open");
    const snapshots = snapshot();
    await start("d");
    await world.advance(10_000);
    await changes[names](members);
    await world.advance(15_000);
    await write("a", "paid");
    crash(stopped);
    for (const name of names) snapshots.get(name)();
    await world.advance(2_000);
    return cluster;
  }

  for (const [role, names] of [["voter", "ab"], ["learner", "abc"]]) {
    for (const order of [names, `d,${names}`, `${names}d`, `d,${[...names]}`]) {
      it(`gets the writes from that ${role}, in the boot order ${order}`, async () => {
        const { members, boot, read } = await restored(names, order.replaceAll(",", ""));
        await boot(order, 4_000);
        assertEquals(await read("abd"), ["paid", "paid", "paid"]);
        assertEquals(members.get("a").health.reasons, []);
      });
    }
  }

  it("serves without that member if it is down, which then sets its writes aside", async () => {
    const { members, boot, read } = await restored("ab", "abd");
    await boot("ab,d", 4_000);
    assertEquals(await read("abd"), ["open", "open", "open"]);
    assertMatch(members.get("a").health.reasons[0], /^d has set aside/);
  });
});

describe("a restored member that was the only voter", () => {
  async function restored(before, added, names) {
    const cluster = await running(before);
    const { world, members, start, write, snapshot, crash } = cluster;
    await write("a", "open");
    const snapshots = snapshot();
    await start(added);
    await world.advance(15_000);
    await members.get("a").setting("limit").set(2);
    await write("a", "paid");
    crash(names);
    for (const name of names) snapshots.get(name)();
    await world.advance(3_000);
    return cluster;
  }

  for (const [before, added, names] of [["a", "b", "a"], ["ab", "c", "ab"], ["ab", "", "a"]]) {
    it(`gets the changes of a running member, if ${before} have grown by "${added}"`, async () => {
      const { members, boot, read } = await restored(before, added, names);
      await boot(names, 0);
      assertEquals([...new Set(await read(before + added))], ["paid"]);
      assertEquals(members.get("a").setting("limit").value, 2);
      assertEquals(members.get("a").health.reasons, []);
    });
  }

  for (const [clock, rate] of [["has run on", 0], ["was restored with it", 1]]) {
    it(`gets them also if its snapshot was taken after close(), and its clock ${clock}`, async () => {
      const { members, skewsMs, write, boot, read, snapshot, crash } = await running("a");
      await write("a", "open");
      const { wallMs } = runtimeOf(members.get("a"));
      await members.get("a").close();
      const [restore, closedMs] = [snapshot().get("a"), wallMs()];
      await boot("a,b", 1_000);
      await write("a", "paid");
      crash("a");
      restore();
      skewsMs.set("a", rate * (closedMs - wallMs()));
      await boot("a", 0);
      assertEquals(await read("ab"), ["paid", "paid"]);
    });
  }

  it("gets them also if its snapshot was taken while it ran, seconds after a restart", async () => {
    const { world, members, start, write, boot, read, snapshot, crash } = await running("a");
    await write("a", "open");
    await members.get("a").close();
    await start("a");
    const restore = snapshot().get("a");
    await start("b");
    await world.advance(2_000);
    await write("a", "paid");
    crash("a");
    restore();
    await boot("a", 0);
    assertEquals(await read("ab"), ["paid", "paid"]);
  });

  it("ranks below the intact member for recover(), if it has continued without it", async () => {
    const { world, members, boot, crash } = await restored("ab", "c", "ab");
    crash("c");
    await boot("a", 0);
    const { strategy } = runtimeOf(members.get("a"));
    const [base] = strategy.remembered.position;
    await boot("c", 0);
    await world.advance(10_000);
    const { position, members: known } = strategy.remembered;
    assertEquals([base > 0, position[0], known.some(({ name }) => name === "c")], [true, 0, true]);
    assertMatch(members.get("a").health.reasons.join(), /recover\(\) on c keeps its changes/);
  });
});

describe("a restored sole voter that cannot be reached while it starts", () => {
  /** Restarts "a" from before "b" joined, and lets `obstruct` make it unreachable. */
  async function restored(obstruct) {
    const machines = await Machines.with("a", { disk: true, partitions: 2 });
    const store = (name) => machines.of(name).cluster.store("s");
    await machines.time.during(store("a").set("order", "open"));
    const restore = machines.diskOf("a").snapshot();
    machines.start("b");
    await machines.advance(10_000);
    await machines.time.during(store("a").set("order", "paid"));
    machines.kill("a");
    restore();
    await machines.advance(3_000);
    await started(machines);
    await obstruct(machines);
    await machines.advance(20_000);
    return await machines.time.during(Promise.all([..."ab"].map((one) => store(one).get("order"))));
  }

  for (const ms of [1_500, 2_900]) {
    it(`gets the running member's writes if its server listens after ${ms} ms`, async () => {
      const late = (machines) => closePort(machines, ms);
      assertEquals(await restored(late), ["paid", "paid"]);
    });
  }

  it("gets them if a forwarder closes each connection until its server listens", async () => {
    const forwarder = { packet: () => {}, connection: (conn) => conn.abort() };
    const late = (machines) => closePort(machines, 2_000, forwarder);
    assertEquals(await restored(late), ["paid", "paid"]);
  });

  it("gets them if its event loop blocks for longer than it listens", async () => {
    const block = async (machines) => {
      machines.of("b").sim.pause(2_900); // its next probe comes soon after the block
      await machines.advance(150);
      machines.of("a").sim.pause(2_500);
    };
    assertEquals(await restored(block), ["paid", "paid"]);
  });

  it("starts in the end if its server never listens, and names the remedy", async () => {
    const machines = await Machines.with("a", { disk: true, partitions: 2 });
    machines.kill("a");
    const { log, cluster } = await started(machines);
    closePort(machines, 60_000);
    await machines.within(8_000, () => cluster.health.ready);
    assertMatch(log.join("\n"), /itself at 10.0.0.1:1 .* listen before start.* 'advertiseAddr'/);
  });

  async function started(machines) {
    const running = machines.start("a", { seeds: [] });
    await machines.within(100, () => machines.network.places.get(addrOf("a")).handlers, 0.01);
    return running;
  }

  function closePort({ network, time }, ms, forwarder) {
    const place = network.places.get(addrOf("a")), { handlers } = place;
    place.handlers = forwarder;
    time.at(time.nowMs + ms, () => place.handlers = handlers);
  }
});

describe("two voters that are restored to a history which an earlier restore has abandoned", () => {
  async function restoredTwice(stopped) {
    const cluster = await running();
    const { world, members, start, write, boot, snapshot, crash } = cluster;
    await write("a", "monday");
    const monday = snapshot();
    await members.get("c").close();
    await start("c");
    await world.advance(10_000);
    await write("a", "tuesday");
    const tuesday = snapshot();
    crash("abc");
    for (const restore of monday.values()) restore();
    await world.advance(3_000);
    await boot("abc", 0);
    await write("a", "restored");
    crash(stopped);
    for (const name of "ab") tuesday.get(name)();
    await world.advance(1_000);
    return cluster;
  }
  const CHOICE = /older than that of c, .* recover\(\) on c keeps .* stop c and restart the rest/;

  for (const order of ["ab", "a,b", "c,ab", "abc", "c,a,b", "a,c,b"]) {
    it(`serve only once the third member stops, in the boot order ${order}`, async () => {
      const { members, boot, read, crash } = await restoredTwice(order.replaceAll(",", ""));
      await boot(order, 4_000);
      assertEquals(await read("abc"), [..."abc"].map((name) => `${name} is not ready`));
      crash("c");
      await boot(",,,,c", 4_000);
      assertEquals(await read("abc"), ["tuesday", "tuesday", "tuesday"]);
      assertMatch(members.get("a").health.reasons.join("\n"), /^c has set aside.*$/);
    });
  }

  it("keep the third member's writes if it runs recover(), which its health offers", async () => {
    const { world, members, boot, read } = await restoredTwice("ab");
    await boot("ab", 0);
    assertMatch(members.get("c").health.reasons.join(), CHOICE);
    await Promise.all([members.get("c").recover(), world.advance(20_000)]);
    assertEquals(await read("abc"), ["restored", "restored", "restored"]);
  });

  for (const order of ["c", "abc"]) {
    it(`keep what they have accepted without the third member, when ${order} start`, async () => {
      const { write, boot, read, crash } = await restoredTwice("abc");
      await boot("ab", 0);
      await write("a", "wednesday");
      crash(order.replace("c", ""));
      await boot(order, 0);
      assertEquals(await read("abc"), ["wednesday", "wednesday", "wednesday"]);
    });
  }
});
