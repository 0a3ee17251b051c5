import { assert, assertEquals, assertLessOrEqual, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { ClusterError } from "../../cluster/mod.ts";
import { objects, type Self } from "../mod.ts";
import { assertFails, never, range, type Site, Team } from "./_harness.ts";
import { Client } from "../../sim/objects/client.ts";

function keeper({ storage, sockets }: Self, { sleep }: Site) {
  return {
    open() {},
    fetch: () => Response.json(storage.size),
    set(name: string, value: unknown) {
      storage.set(name, value);
      for (const socket of sockets) socket.send(name);
    },
    setLater: (name: string, value: unknown) => sleep(100).then(() => storage.set(name, value)),
    fill(names: string[], length: number) {
      for (const name of names) storage.set(name, "x".repeat(length));
    },
    append: (value: unknown) => storage.append(value),
    delete: (name: string) => storage.delete(name),
    clear: () => storage.clear(),
    values: (prefix?: string) => [...storage.entries(prefix)].map(([, value]) => value),
  };
}

describe("objects: storage", () => {
  it("keeps the order of names and of appending over a move, each object for itself", async () => {
    const team = await new Team(keeper).start();
    for (const name of ["b2", "a", "b1", "c"]) await team.k.set(name, name);
    await team.k.delete("c");
    for (const index of range(12)) {
      if (index === 6) await team.move(team.third);
      await team.k.append(index);
    }
    await team.gate.get(team.neighbours(1)[0]!).clear();
    assertEquals(await team.k.values(), [...range(12), "a", "b1", "b2"]);
    assertEquals(await team.k.values("b"), ["b1", "b2"]);
    await team.k.clear();
    await team.move(team.gate);
    assertEquals(await team.k.values(), []);
  });

  it("O24 no result, response or message leaves before all holders have the write", async () => {
    const team = await new Team(keeper).start();
    const client = await new Client().connect(team.k);
    team.world.pause(team.third.name, 700);
    const calls = [
      team.k.set("a", 1),
      team.k.values(),
      team.k.fetch(new Request("http://localhost/")),
    ];
    assertEquals(await Promise.race([...calls, team.pass(690).then(() => "none")]), "none");
    assertEquals(client.heard, []);
    await Promise.all(calls);
    assertEquals(client.heard, ["a"]);
  });

  it("a result waits for its own write, not only for an earlier one", async () => {
    const team = await new Team(keeper).start();
    await team.k.values();
    team.world.pause(team.third.name, 100);
    const first = team.k.set("a", 1);
    await team.pass(50);
    team.owner.runtime.data.leading(team.owner.cluster.partition("k"))!.append = never;
    await Promise.all([first, assertFails(team.k.set("b", 1), "notSaved", "unknown")]);
  });

  it("two kinds with the same key share neither data nor alarms", async () => {
    const team = await new Team(keeper).start();
    const kinds = ["cart", "wishlist"];
    const remotes = kinds.map((kind) =>
      team.members.map(({ cluster }) =>
        objects(cluster, kind, ({ storage, alarm, alarms }) => ({
          write: () => (storage.set("name", kind), alarm("a", new Date(1e13 + kind.length))),
          read: () => [storage.get("name"), Number(alarms().get("a")) - 1e13],
        })).get("k")
      )[0]!
    );
    for (const remote of remotes) await remote.write();
    await team.move(team.third);
    assertEquals(await Promise.all(remotes.map(({ read }) => read())), [["cart", 4], [
      "wishlist",
      8,
    ]]);
  });

  it("a short body leaves with its head, and waits for no later write", async () => {
    const team = await new Team(keeper).start();
    await team.k.values();
    team.world.pause(team.third.name, 100);
    const first = team.k.set("a", 1);
    const response = team.k.fetch(new Request("http://localhost/"));
    await team.pass(50);
    const data = team.owner.runtime.data.leading(team.owner.cluster.partition("k"))!;
    data.append = never;
    await Promise.all([first, assertFails(team.k.set("b", 1), "notSaved", "unknown")]);
    assertEquals(await (await response).json(), 1);
  });

  it("O25 the writes of one turn are all there or none, wherever the crash falls", async () => {
    const counts = new Set<number>();
    for (const afterMs of [0, 0.4, 0.7, 1, 3]) {
      const team = await new Team(keeper).start();
      await team.k.values();
      const call = team.k.fill(["a", "b", "c"], 1).catch(() => {});
      await team.pass(afterMs);
      team.world.crash(team.owner.name);
      await Promise.all([call, team.pass(10)]);
      counts.add((await team.k.values()).length);
    }
    assertEquals(counts, new Set([0, 3]));
  });

  it("O26 O60 what an owner writes when it wakes after its lease is refused", async () => {
    const team = await new Team(keeper).start();
    await team.k.values();
    const late = assertFails(team.k.setLater("a", "old"), "ownerLost", "unknown");
    await team.pass(50);
    team.world.pause(team.owner.name, 10_000);
    await late;
    await team.k.set("a", "new");
    await team.pass(12_000);
    await team.move(team.owner);
    assertEquals(await team.owner.get("k").values(), ["new"]);
  });

  it("an object that starts anew under the same token sees the writes that were under way", async () => {
    const team = await new Team(keeper).start();
    await team.k.values();
    team.world.pause(team.third.name, 1_500);
    const first = assertFails(team.k.append(1), "ownerLost", "unknown");
    await team.pass(50);
    team.owner.host.owner.reigns.get(team.owner.cluster.partition("k"))!.drop(); // as when a renewal is late
    await first;
    await team.k.append(2);
    assertEquals(await team.k.values(), [1, 2]);
  });

  it("O27 after a refused write callers hear unknown, and then see what is stored", async () => {
    const team = await new Team(keeper).start();
    await team.k.set("a", 1);
    const client = await new Client().connect(team.k);
    const data = team.owner.runtime.data.leading(team.owner.cluster.partition("k"))!;
    const append = data.append.bind(data);
    data.append = () => "overloaded";
    await assertFails(team.k.set("a", 2), "notSaved", "unknown");
    assertEquals(await team.k.values(), [1]);
    assertEquals([client.heard, client.closedWith?.[0]], [[], 1012]);

    data.append = (sets) => team.owner.sleep(12_000).then(() => append(sets) as Promise<boolean>);
    await assertFails(team.k.set("a", 3), "notSaved", "unknown");
    await assertFails(team.k.values(), "notSaved", "not-done");
    await team.pass(2_100);
    assertEquals(await team.k.values(), [3]);
    assertEquals(team.owner.host.owner.counts.refusedWrites, 2);
  });

  it("O29 without a majority writes go on until the lease ends, and are kept; then all is refused", async () => {
    const team = new Team(keeper);
    for (const name of ["a", "b"]) await team.join(name, { replicas: 2 });
    for (const name of ["c", "d", "e"]) await team.join(name, { replicas: 2, weight: 0 });
    team.gate = team.members[0]!;
    await team.pass(15_000);
    await team.k.append(0);
    team.world.split(["a", "b"], ["c"], ["d"], ["e"]);
    await team.pass(1_000);
    await team.k.append(1);
    await team.pass(2_500);
    const { nowMs } = team;
    await assertFails(team.k.append(2), "noMajority", "not-done");
    assertLessOrEqual(team.nowMs - nowMs, 1_500);
    team.world.split();
    await team.pass(10_000);
    assertEquals(await team.k.values(), [0, 1]);
  });

  it("O30 too large a value or object throws with size and limit; a full member still deletes", async () => {
    const team = await new Team(keeper).start(1);
    const { k } = team;
    await k.set("a", new Uint8Array(1 << 20));
    await assertRejects(
      () => k.set("a", new Uint8Array(1_048_577)),
      ClusterError,
      "1048576 bytes: current value is 1048577",
    );
    await assertRejects(() => k.set("a", undefined), TypeError);
    await k.fill(range(15).map(String), 1_000_000);
    await assertRejects(
      () => k.fill(["more"], 1_000_000),
      ClusterError,
      "16777216 bytes: current value is 170",
    );
    team.owner.runtime.data.mostBytes = 1_000_000;
    await team.pass(1_000);
    await assertRejects(() => k.set("b", 1), ClusterError, "is full");
    await k.clear();
    await team.pass(1_000);
    await k.set("b", 1);
    assertEquals(await k.values(), [1]);
  });

  it("O31 O44 all holders are replaced under load: no call fails, nothing is lost", async () => {
    const team = await new Team(keeper).start();
    await team.gate.cluster.pauseRebalancing(0);
    const old = [...team.members];
    team.gate = await team.join("gate", { weight: 0 });
    let count = 0, isDone = false;
    const load = async () => {
      while (!isDone) await Promise.all([team.k.append(count++), team.pass(10)]);
    };
    const replace = async () => {
      for (const { name, cluster } of old) {
        await team.join(`next ${name}`);
        await cluster.close();
      }
    };
    await Promise.all([load(), replace().finally(() => isDone = true)]);
    assert(count > 5);
    assertEquals(await team.k.values(), range(count));
  });

  it("objects without storage have none, and leave their partition without data", async () => {
    const { gate: { cluster, runtime } } = await new Team(keeper).start(1);
    const k = objects(cluster, "light", (self) => ({
      read: () => self.storage.size,
      wake: () => self.alarm("a", new Date()),
    }), { storage: false }).get("k");
    for (const call of [k.read, k.wake]) await assertRejects(call, TypeError, "'storage'");
    assertEquals(runtime.data.isStored(cluster.partition("k")), false);
  });
});
