// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { MAX_PROTOCOL } from "../coordination/core/levels.ts";
import { MESSAGES } from "../coordination/codec.ts";
import { Streams } from "../../kit/pure/prng.ts";
import { filesOn } from "../../raft/wal/_harness_files.ts";
import { Machine } from "../../raft/wal/_harness_store.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { Protocols } from "../../transport/protocols/protocols.ts";
import { Cluster } from "../cluster.ts";
import { profile } from "../coordination/core/_harness.ts";
import { ClusterError } from "../coordination/errors.ts";
import { internalsOf } from "../member/internals.ts";
import { DiskStorage } from "../coordination/storage/disk_storage.ts";
import { JsonRpc } from "../../transport/rpc/json/json_rpc.ts";
import { secured } from "../../transport/rpc/secret.ts";
import { SimProcess } from "../coordination/memory/process.ts";
import { addrOf, assertSays, ledBy, Machines } from "./_harness.ts";

/** A member's directory, whose lock and log run in virtual time. The log's turns take `turnMs`. */
function storageOn(disk: SimDisk, name: string, { time }: Machines, turnMs = 0): DiskStorage {
  const { clock } = new SimProcess(time);
  const random = new Streams(1).named("storage");
  return new DiskStorage({
    directory: name,
    name,
    clusterName: "default",
    files: filesOn(disk),
    log: {
      now: clock.now,
      processes: new Machine(),
      environment: {
        defer: (act) => void clock.setTimer(turnMs, act),
        setTimer: clock.setTimer,
        randomBytes: (length) => Uint8Array.from({ length }, () => 256 * random()),
      },
    },
  });
}

/** A program on machine z that speaks to the controller. */
function outsider(machines: Machines) {
  const sim = new SimProcess(machines.time);
  const transport = new Protocols(
    secured(machines.network.transport(addrOf("z"), sim), { secret: undefined, refused: () => {} }),
  ).transport("cluster");
  const rpc = new JsonRpc({
    transport,
    clock: sim.clock,
    codec: MESSAGES,
    handle: () => Promise.resolve(),
  });
  const ask = (question: unknown) =>
    machines.time.during(rpc.request(addrOf("a"), question, { timeoutMs: 500 }))
      .then((answer) => (answer as { readonly type: string }).type, () => "no answer");
  return { transport, ask };
}

describe("bad input", () => {
  it("malformed and oversized requests are rejected, logged once, and change nothing", async () => {
    const machines = await Machines.with("abc");
    const a = machines.of("a");
    let cluster = "";
    internalsOf(a.cluster, "test").onStart(({ state }) => cluster = state.cluster);
    const { version } = a.cluster;
    const { ask, transport } = outsider(machines);
    const profiles = [
      { weight: "1" },
      { protocols: 2 },
      { replicas: 1e9 },
      { addr: null },
      { services: [] },
      { metadata: { a: "x".repeat(1e5) } },
    ];
    const commands = [
      null,
      { type: "toString" },
      { type: "bootstrap", cluster: "other.1", baseVersion: 2 ** 52, partitions: 1, hash: "md5" },
      { type: "update", name: "b", profile: { addr: addrOf("z") } },
      { type: "update", name: "b", profile: { weight: -1 } },
      { type: "set", name: "x", text: {} },
      { type: "pause", forMs: "long", atMs: 0 },
      { type: "assign", changes: [{ partition: "length" }], atMs: 0 },
      { type: "assign", changes: [{ partition: 0, expectedVersion: 1, load: "a~1" }] },
    ];
    for (
      const question of [
        7,
        [],
        { type: "join" },
        { type: "renew", cluster },
        { type: "depart", cluster },
        ...profiles.map((wrong) => ({
          type: "join",
          member: "z~1",
          profile: profile(addrOf("z"), wrong as never),
        })),
        ...commands.map((command) => ({ type: "command", cluster, command })),
        null,
        { type: "hello" },
        { type: "hello", hello: { name: 1 } },
      ]
    ) {
      assert(
        ["refused", "no answer"].includes(await ask(question)),
        JSON.stringify(question).slice(0, 200),
      );
    }
    for (
      const bytes of [new Uint8Array(64).fill(255), Uint8Array.of(0, 0, 0, 1, 0, 0, 0, 1, 123)]
    ) {
      const conn = await machines.time.during(transport.dial(addrOf("a")));
      await conn.write(bytes);
      await assertRejects(() => machines.time.during(conn.read()));
    }
    await machines.advance(3_000);
    machines.assertOneCluster("abc");
    assertEquals(
      [a.cluster.version, a.log.filter((line) => line.includes("malformed request")).length],
      [version, 1],
    );
  });

  it("a second process of a name is refused, and takes neither session nor address", async () => {
    const machines = await Machines.with("abc");
    const { member } = machines.of("c").strategy;
    assertEquals(
      await outsider(machines).ask({
        type: "join",
        member,
        profile: profile(addrOf("z"), { protocols: [1, MAX_PROTOCOL] }),
      }),
      "wait",
    );
    const { started } = machines.start("c", { on: "x" });
    await assertRejects(
      () => machines.time.during(started),
      ClusterError,
      "c runs at 10.0.0.3:1: give this one another name",
    );
    machines.assertOneCluster("abc");
    assertEquals(machines.all.flatMap(({ events }) => events), []);
  });

  it("a peer without the secret changes nothing and is never dialled", async () => {
    const machines = await Machines.with("abc", { secret: "one" });
    const { ask } = outsider(machines);
    let dialled = 0;
    machines.network.places.get(addrOf("z"))!.handlers = {
      packet: () => {},
      connection: () => void dialled++,
    };
    assertEquals(
      await ask({
        type: "join",
        member: "z~1",
        profile: profile(addrOf("z"), { protocols: [1, MAX_PROTOCOL] }),
      }),
      "no answer",
    );
    await machines.advance(3_000);
    assertEquals([dialled, machines.of("a").events], [0, []]);
  });

  it("a member that restarts on its disk with another partition count is rejected", async () => {
    const machines = await Machines.with("a", { disk: true });
    machines.kill("a");
    const { started } = machines.start("a", { partitions: 7 });
    await assertRejects(
      () => machines.time.during(started),
      ClusterError,
      "has 12 partitions, and 7",
    );
  });

  it("a controller whose disk is full steps down, is critical, and loses nothing", async () => {
    const machines = new Machines({ disk: true, seeds: [addrOf("a")] });
    const disk = new SimDisk(new Streams(1).named("disk"));
    const start = () =>
      machines.start("a", { onFault: () => {}, raft: { stores: storageOn(disk, "a", machines) } });
    const a = start();
    await machines.time.during(a.started);
    const [b] = [machines.start("b"), machines.start("c")];
    await machines.advance(5_000);
    const shown = disk.read(disk.names.find((name) => name.endsWith("state.json"))!);
    assertEquals(JSON.parse(new TextDecoder().decode(shown)).version, a.cluster.version);
    disk.fault = ({ type }) => type === "write" ? "ENOSPC" : undefined;
    await machines.time.during(b.cluster.setting("kept").set(1));
    await machines.advance(6_000);
    machines.assertOneCluster("bc");
    const { status, reasons } = a.cluster.health;
    assertEquals([status, ledBy(a)], ["critical", 0]);
    assert(reasons.some((line) => line.includes("ENOSPC")), `${reasons}`);
    await machines.time.during(a.cluster.close());
    disk.fault = () => undefined;
    const again = start();
    await machines.time.during(again.started);
    assertEquals(again.cluster.setting("kept").value, 1);
  });

  // The log's speed decides whether the restarted member gets a session before it reports.
  for (const turnMs of [0, 1, 3, 10, 30, 100]) {
    it(`a member that cannot store what its vote needs names its disk (${turnMs} ms a turn)`, async () => {
      const machines = new Machines({ disk: true, seeds: [addrOf("a")] });
      const disk = new SimDisk(new Streams(1).named("disk"));
      await machines.time.during(machines.start("a").started);
      disk.fault = ({ type, file }) =>
        type === "write" && file.includes("members.json") ? "ENOSPC" : undefined;
      machines.start("c");
      const start = async () => {
        machines.start("b", { raft: { stores: storageOn(disk, "b", machines, turnMs) } });
        await machines.advance(15_000);
      };
      await start();
      await machines.time.during(machines.of("b").cluster.close());
      machines.kill("b");
      await start();
      assertSays(machines.of("b"), /cannot vote, as its disk takes no writes.*ENOSPC/);
      const { log, cluster: { health: { reasons } } } = machines.of("b");
      assertEquals([...log, ...reasons].filter((line) => line.includes("firewall")), []);
      assertEquals(reasons, [...new Set(reasons)]);
      disk.fault = () => undefined;
      await machines.advance(20_000);
      machines.assertOneCluster("abc");
    });
  }
});

describe("options of Cluster", () => {
  const wrong: Readonly<Record<string, readonly [Record<string, unknown>, string]>> = {
    "no address": [{ advertiseAddr: "10.0.0.1" }, "advertiseAddr"],
    "an unknown option": [{ advertiseAddr: ":1", replica: 3 }, "replica"],
    "no copies": [{ advertiseAddr: ":1", replicas: 0 }, "replicas"],
    "too many partitions": [{ advertiseAddr: ":1", partitions: 5_000 }, "partitions"],
    "an unknown hash": [{ advertiseAddr: ":1", hash: "sha1" }, "hash"],
    "a service without a port": [{ advertiseAddr: ":1", services: { http: "x" } }, "services.http"],
    "an unknown hook": [{ advertiseAddr: ":1", hooks: { onLeader: () => {} } }, "onLeader"],
    "discovery alone": [
      { advertiseAddr: ":1", discovery: { discover: () => [] } },
      "minClusterSize",
    ],
    "a weight as text": [{ advertiseAddr: ":1", weight: "1" }, "weight"],
    "metadata as a Map": [{ advertiseAddr: ":1", metadata: new Map() }, "metadata"],
    "no services": [{ advertiseAddr: ":1", services: null }, "services"],
    "a hook that is no function": [
      { advertiseAddr: ":1", hooks: { leaderElected: 1 } },
      "leaderElected",
    ],
    "a weight below 0": [{ advertiseAddr: ":1", weight: -1 }, "weight"],
    "a name with a line break": [{ advertiseAddr: ":1", name: "a\nb" }, "name"],
  };
  for (const [what, [options, named]] of Object.entries(wrong)) {
    it(`${what} is refused, and named`, () => {
      const error = assertThrows(() => new Cluster(options as never), Error) as Error;
      assert(error.message.includes(named), error.message);
    });
  }
});
