// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { createClient } from "../../client/mod.ts";
import { eventually, needsEtcd, sideBySide, startEtcd, type TestEtcd } from "./client/_harness.ts";
import { Cluster, ClusterError, etcd, type EtcdOptions, raft } from "../../../mod.ts";
import { backendOf } from "../coordination.ts";
import { internalsOf } from "../../member/internals.ts";
import { encodeValue } from "../../store/values.ts";
import { decides, Members, settled } from "../external/_harness.ts";
import { Relay } from "../external/_harness_relay.ts";
import { EtcdGateway, keysOf } from "./mod.ts";

describe("etcd()", () => {
  it("refuses wrong options by name, and shows no password", () => {
    const wrong: readonly (readonly [unknown, string])[] = [
      [{ ttl: 10 }, "no option 'ttl'"],
      [{ endpoints: [] }, "at least one"],
      [{ endpoints: "a:1" }, "list of strings"],
      [{ endpoints: ["unix://a"] }, "like http://host:2379"],
      [{ endpoints: ["http://a:1/v3"] }, "like http://host:2379"],
      [{ endpoints: ["http://app:hunter2@a:1"] }, "use 'username'"],
      [{ endpoints: ["http://a:1"], tls: {} }, "https beside 'tls'"],
      [{ password: "hunter2" }, "together"],
      [{ username: "app", password: ["hunter2"] }, "'password' must be a string"],
      [{ tls: { ca: "./ca.pem" } }, "not its path"],
      [{ prefix: "/a\n" }, "'prefix'"],
      [{ dir: "" }, "'dir'"],
      [{ leaseMs: 499 }, "500 to 60000"],
      [{ leaseMs: "6000" }, "500 to 60000"],
    ];
    for (const [options, text] of wrong) {
      assert(
        !assertThrows(() => etcd(options as EtcdOptions), Error, text).message.includes("hunter2"),
      );
    }
    const unnamed = { advertiseAddr: ":1", coordination: etcd() };
    assertThrows(() => new Cluster(unnamed), TypeError, "'clusterName' must be given");
  });

  it("takes endpoints as people write them, and knows which are on other machines", () => {
    const endpoints = [
      "\ufeffa, b:1,\r\n",
      "HTTPS://C:2/",
      "[2001:db8::1]",
      "localhost",
      "[::1]:3",
    ];
    assertEquals(backendOf(etcd({ endpoints }))!.servers, [
      "a:2379",
      "b:1",
      "c:2",
      "[2001:db8::1]:2379",
    ]);
  });

  it("keeps the keys of one cluster out of another's", () => {
    assertEquals(keysOf("/p/", "a/settings").state, "/p/a%2Fsettings/state");
  });
});

// Beside other tests on its event loop, one member could start well before the others.
it(
  "the first of the members that start together on etcd gets no partition alone",
  needsEtcd(),
  async () => {
    await using server = await startEtcd();
    await using members = new Members({ endpoints: server.endpoints });
    const first = await Promise.race([..."abc"].map((name) => members.join(name)));
    assert(first.partitions.every(({ replicas }) => replicas.length >= 2));
  },
);

describe("a cluster on a real etcd", needsEtcd(), () => {
  const test = sideBySide();
  let shared: Promise<TestEtcd> | undefined;
  after(async () => await (await shared)?.close());
  const it = (
    name: string,
    run: (members: Members, etcd: TestEtcd, dir: string) => Promise<void>,
  ) =>
    test(name, async () => {
      const etcd = await (shared ??= startEtcd());
      const dir = await mkdtemp(`${tmpdir()}/ck-members-`);
      try {
        await using members = new Members({ endpoints: etcd.endpoints });
        await run(members, etcd, dir);
      } finally {
        await rm(dir, { recursive: true });
      }
    });
  const gatewayOf = ({ endpoints }: TestEtcd) => new EtcdGateway({ endpoints, timeoutMs: 20_000 });
  const signal = new AbortController().signal;

  test("waits and warns while etcd is unavailable, authenticates, and fails if refused", async () => {
    await using server = await startEtcd({ flags: ["--bcrypt-cost=4"] });
    await server.addUser("app:secret", "/apps/");
    await server.kill();
    const user = { username: "app", password: "secret", prefix: "/apps" };
    await using members = new Members({ endpoints: server.endpoints, ...user });
    const joining = [members.join("a"), members.join("b")];
    await members.logged(/does not answer: start it, or correct 'endpoints'/);
    await server.start();
    await settled(await Promise.all(joining));
    for (const wrong of [{ password: "wrong" }, { prefix: "/other" }]) {
      const { reason } = await assertRejects(() => members.join("c", {}, wrong), ClusterError);
      assertEquals(reason, "etcdRefused");
    }
  });

  it("waits for a second member if minClusterSize announces it", async (members) => {
    const joining = members.join("a", { minClusterSize: 3 });
    await members.logged(/waits up to evictAfterMs/);
    members.join("b");
    assert((await joining).partitions.every(({ replicas }) => replicas.length === 2));
  });

  test("members and a client show their certificate, and a member without one stays out", async () => {
    const path = (name: string) =>
      fileURLToPath(new URL(`../../../tests/testdata/tls/${name}.pem`, import.meta.url));
    const pem = (name: string) => readFile(path(name), "utf8");
    await using server = await startEtcd({
      tls: { ca: path("ca"), cert: path("node"), key: path("node-key") },
    });
    const tls = { ca: await pem("ca"), cert: await pem("node"), key: await pem("node-key") };
    const options = { endpoints: server.endpoints, tls };
    await using members = new Members(options);
    const a = await members.join("a", { partitions: 4 });
    const b = await members.join("b", {}, { tls: { certificates: () => tls } });
    await a.store("s").set("key", "kept");

    const distrusting = members.join("c", {}, { tls: { ...tls, ca: await pem("ca-old-cert") } });
    assertEquals((await assertRejects(() => distrusting, ClusterError)).reason, "etcdRefused");
    // It fails or waits: the connection may end before etcd's reason is read.
    members.join("d", {}, { tls: { ca: tls.ca } })
      .catch((error) => members.log.push(`d: ${error}`));
    await members.logged(/^d: .* in 'tls'/);

    const { clusterName } = members;
    await using client = await createClient({
      etcd: etcd(options),
      clusterName,
      timeoutMs: 45_000,
    });
    await a.close();
    await eventually(() => assertEquals(client.members.map(({ name }) => name), ["b"]));
    await b.setting("decided").set(true);
    assertEquals(await b.store("s").get("key"), "kept");
  });

  test("reports no consensus leader while etcd is paused", async () => {
    const server = await startEtcd();
    try {
      await using members = new Members({ endpoints: server.endpoints, leaseMs: 5_000 });
      const all = [await members.join("a"), await members.join("b")];
      const responses = (status: number) =>
        eventually(async () => {
          for (const one of all) {
            assertEquals((await one.api().request("/consensus/leader")).status, status);
          }
        });
      await responses(200);
      server.signal("SIGSTOP");
      await responses(404).finally(() => server.signal("SIGCONT"));
      await responses(200);
    } finally {
      await server.close();
    }
  });

  test("serves current values from followers, and none once their leases have ended", async () => {
    await using server = await startEtcd();
    await using members = new Members({ endpoints: server.endpoints, leaseMs: 5_000 });
    const all = [];
    for (const name of "abc") all.push(await members.join(name, { partitions: 3 }));
    await settled(all);
    const get = (member, options) => member.store("s").get("key", options);
    async function localReads(member) {
      const metrics = await (await member.metricsRoutes().request("/metrics")).text();
      return Number(/store_local_reads_total\{store="s"\} (\d+)/.exec(metrics)?.[1] ?? 0);
    }
    async function writeAndRead(value) {
      await all[value % 3].store("s").set("key", value);
      assertEquals(await Promise.all(all.map((member) => get(member))), [value, value, value]);
      for (const member of all) {
        const before = await localReads(member);
        const seen = new Set();
        await eventually(async () => {
          seen.add(await get(member));
          assert(await localReads(member) > before);
        });
        assertEquals([...seen], [value]);
      }
    }
    for (const value of [0, 1, 2]) await writeAndRead(value);
    await server.kill();
    for (const member of all) {
      await eventually(() =>
        assertRejects(() => get(member, { signal: AbortSignal.timeout(200) }))
      );
    }
    await server.start();
    await eventually(() => all[0].store("s").set("key", -1));
    await writeAndRead(3);
  });

  it("replaces a watch that has gone silent", async (members, { endpoints }) => {
    using relay = await Relay.to(endpoints[0]!);
    const a = await members.join("a", { partitions: 2 });
    await using b = await members.join("b", {}, { endpoints: [relay.url] });
    relay.forget();
    await a.setting("after").set(true);
    await eventually(() => assert(b.setting("after").value));
  });

  it("a closing controller hands off, and the last member leaves no session behind", async (members) => {
    const [a, b] = [await members.join("a"), await members.join("b")];
    await b.setting("stays").set(1);
    assert(decides(a));
    await a.close();
    await eventually(() => assert(decides(b)));
    await b.close();
    const c = await members.join("c");
    assertEquals([c.members.length, c.setting("stays").value], [1, 1]);
    const metrics = await (await c.metricsRoutes().request("/metrics")).text();
    assertMatch(metrics, /clusterkit_etcd_operations_total\{op="txn"\} [1-9]/);
    assertMatch(metrics, /clusterkit_etcd_operation_duration_seconds_count\{op="range"\} [1-9]/);
  });

  it(
    "has more settings than one transaction holds, and writes back one that is deleted",
    async (members, etcd) => {
      const a = await members.join("a");
      const large = randomBytes(700_000).toString("base64");
      const values = Array.from({ length: 200 }, (_, at) => at < 3 ? large : at);
      // All at once, as if by many members: one member changes one setting after the other.
      const runtime = internalsOf(a, "set").running("set");
      await Promise.all(
        values.map((value, at) =>
          runtime.propose({ type: "set", name: `${at}`, text: encodeValue(value) })
        ),
      );
      await a.setting("199").set(199);
      const wide = Buffer.from(randomBytes(1_600_000).map((byte) => byte | 0x10)).toString(
        "utf16le",
      );
      const tooLarge = await assertRejects(
        () => a.setting("wide").set(wide.toWellFormed()),
        ClusterError,
      );
      assertEquals(tooLarge.reason, "tooLarge");
      const { entries } = await gatewayOf(etcd).range(
        { key: `${members.prefix}settings/` },
        signal,
      );
      assertEquals(entries.size, 200);
      await etcd.ctl("del", [...entries.keys()][0]!);
      await members.logged(/wrote the newest state/);
      const b = await members.join("b");
      assert(values.every((value, at) => b.setting(`${at}`).value === value));
    },
  );

  for (const isEmptied of [false, true]) {
    it(
      `with 'dir' a store outlives a stop of all${isEmptied ? ", and a loss of all keys" : ""}`,
      async (members, etcd, dir) => {
        const start = () =>
          Promise.all(
            ["a", "b"].map((name) =>
              members.join(name, { partitions: 2 }, { dir: `${dir}/${name}` })
            ),
          );
        const before = await start();
        await before[0]!.store("s").set("key", "kept");
        await Promise.all(before.map((one) => one.close()));
        if (isEmptied) await etcd.ctl("del", "--prefix", members.prefix);
        for (const one of await start()) assertEquals(await one.store("s").get("key"), "kept");
      },
    );
  }

  it(
    "does not take the directory of raft(), nor carry one into another cluster",
    async (members, _, dir) => {
      await (await members.join("a", { coordination: raft({ dir: `${dir}/a` }) })).close();
      await assertRejects(
        () => members.join("a", {}, { dir: `${dir}/a` }),
        Error,
        "written with raft()",
      );
      await (await members.join("b", {}, { dir: `${dir}/b`, prefix: "/other" })).close();
      const c = await members.join("c");
      void members.join("b", {}, { dir: `${dir}/b` });
      await members.logged(/b: etcd holds the cluster .* and this member belongs to/);
      assertEquals(c.members.length, 1);
    },
  );

  for (const [text, detail] of [['{"format":2}', "of a later version"], ["[", "damaged"]]) {
    it(
      `leaves keys alone that are ${detail}, and begins once they are gone`,
      async (members, etcd) => {
        const key = `${members.prefix}state`;
        await gatewayOf(etcd).swap({
          key,
          expected: undefined,
          value: gzipSync(text!),
          changes: [],
        }, signal);
        const joining = members.join("a");
        await members.logged(new RegExp(detail!));
        assertEquals(await etcd.ctl("del", "--prefix", members.prefix), "1\n");
        await joining;
      },
    );
  }
});
