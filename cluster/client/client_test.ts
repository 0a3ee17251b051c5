// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { GOSSIP } from "../coordination/embedded.ts";
import { served, settled, silent, testTls } from "../http/_harness.ts";
import { inMemory } from "../coordination/memory/memory.ts";
import { Cluster } from "../mod.ts";
import { needs } from "../../tests/_needs.ts";
import { plain, sees, shop } from "./_harness.ts";
import { ClusterError, createClient, type PartitionId } from "./mod.ts";

describe("createClient()", needs("net", "read", "env", "sys"), () => {
  for (const hash of ["xxh64", "md5"] as const) {
    it(`reads as a member does, and follows by one request: ${hash}`, async () => {
      await using world = await shop({ hash, zone: "<ü>", metadata: { note: "\n\ndata: 1\n" } });
      const { a, c } = world.members;
      const client = await world.connect("a");
      assertEquals(plain(client), plain(a));
      for (const key of ["", "ключ", "user:123", "\ud800"]) {
        assertEquals(
          [client.partition(key), client.leader(key)!.name],
          [a.partition(key), a.leader(key)!.name],
        );
      }
      assert(
        [client.members, client.members[0]!.services, client.replicas("x")].every(Object.isFrozen),
      );
      assertThrows(() => client.leader(8 as PartitionId), RangeError);
      await c.leave();
      await world.coordination.advance(3_000);
      await sees(client, ({ version }) => version === a.version);
      assertEquals([plain(client), client.members.length], [plain(a), 2]);
      assertEquals(world.asked, ["a /cluster/v1/watch"]);
    });
  }

  it("reads CK_SEEDS and CK_SECRET", async () => {
    const secret = crypto.randomUUID();
    await using member = await Cluster.join({ listen: "127.0.0.1:0", secret, logger: false });
    await assertRejects(() => createClient(), TypeError, "set CK_SEEDS");
    // The real variables are shared with the tests on other threads.
    const { env } = process;
    process.env = { ...env, CK_SEEDS: JSON.stringify([member.self.addr]), CK_SECRET: secret };
    const pending = createClient({ timeoutMs: 30_000 });
    await pending.finally(() => process.env = env);
    await using client = await pending;
    await client.store("s").set("key", 1);
    assertEquals(await member.store("s").get("key"), 1);
  });

  it("takes secret: false for no secret, whatever CK_SECRET is", async () => {
    await using member = await Cluster.join({
      listen: "127.0.0.1:0",
      secret: false,
      logger: false,
    });
    const { env } = process;
    for (const options of [{ endpoints: [member.self.addr] }, {}]) {
      process.env = { ...env, CK_SEEDS: member.self.addr, CK_SECRET: crypto.randomUUID() };
      const pending = createClient({ ...options, secret: false, timeoutMs: 30_000 });
      await using client = await pending.finally(() => process.env = env);
      assertEquals(client.members.length, 1);
      assertThrows(() => client.store("s"), TypeError, "needs the cluster's secret");
    }
  });

  it("fails over to discovered members when its endpoint is isolated", async () => {
    await using world = await shop();
    const client = await world.connect("c");
    world.coordination.split(["a", "b"], ["c"]);
    await world.coordination.advance(8_000);
    await sees(client, ({ members }) => !members[2]!.live);
    assertEquals(client.problems, []);
  });

  it("fails over from an endpoint that stops responding", async () => {
    await using world = await shop();
    const first = await (await world.members.a.api().request("/v1/topology")).text();
    await using frozen = await served((_, response) =>
      response.writeHead(200, { "content-type": "text/event-stream" }).write(
        `data: ${first}\r\n\r\n`,
      )
    );
    const client = await world.connect("a", { endpoints: [frozen.addr] });
    await world.members.a.updateSelf({ zone: "new" });
    await world.coordination.advance(1_000);
    await sees(client, ({ members }) => members[0]!.zone === "new");
  });

  it("never regresses its view, keeps routing without a usable endpoint, and reports why", async () => {
    await using world = await shop();
    const { members: { a }, servers } = world;
    const client = await world.connect("a", { cacheTtlMs: 600_000 });
    world.coordination.pause("c", 3_600_000); // its server still has the old view
    await a.updateSelf({ zone: "new" });
    await client.refresh();
    await Promise.all([servers.a.close(), servers.b.close()]);
    await assertRejects(() => client.refresh(), ClusterError, "older");
    assertEquals([plain(client), client.problems.length], [plain(a), 3]);
  });

  it("with cacheTtlMs asks only when the view is old: reads do not wait, calls with 0 do", async () => {
    await using world = await shop();
    const { key, members: { a } } = world;
    const [long, none] = [
      await world.connect("b", { cacheTtlMs: 600_000 }),
      await world.connect("a", { cacheTtlMs: 0 }),
    ];
    await a.transferLeadership(key, "a");
    for (let i = 0; i < 100; i++) {
      assertEquals([long.leader(key)!.name, none.leader(key)!.name], ["c", "c"]);
    }
    await sees(none, ({ version }) => version === a.version);
    assertEquals(world.asked.length, 3);
    await a.transferLeadership(key, "b");
    assertEquals(await none.call(key, ({ name }) => name), "b");
  });

  it("fails over between members without consensus", async () => {
    await using world = await shop({}, inMemory("gossip", GOSSIP));
    const client = await world.connect("c");
    const { version } = client;
    await world.members.c.close();
    await world.coordination.advance(5_000);
    await sees(client, ({ members }) => members.length === 2);
    assertEquals(
      await (await client.fetch(world.key, "/who")).text(),
      world.members.a.leader(world.key)!.name,
    );
    assert(client.version > version);
  });

  it("reads and calls a member with mutual TLS", async () => {
    const tls = testTls();
    await using cluster = await Cluster.join({
      listen: "127.0.0.1:0",
      tls,
      closeOnSignals: false,
      logger: silent,
    });
    await using client = await createClient({ endpoints: [cluster.self.addr], tls });
    await cluster.updateSelf({ zone: "new" });
    await sees(client, ({ members }) => members[0]!.zone === "new");
    assertEquals((await (await client.fetch("x", "/cluster/health")).json()).success, true);

    const named = (serverName) =>
      createClient({
        endpoints: [cluster.self.addr],
        tls: { ...tls, serverName },
        timeoutMs: 1_000,
      });
    await using byAddress = await named("127.0.0.1");
    assertEquals((await (await byAddress.fetch("x", "/cluster/health")).json()).success, true);
    // The connections that the others have verified are still open.
    const refusal = await assertRejects(() => named("127.0.0.9"), ClusterError);
    assert(/altnames|not valid for name/.test(refusal.message), refusal.message);
  });

  it("says at once what is wrong with an endpoint, and waits for one that is starting", async () => {
    const good = await (await (await settled(["a"])).a.api().request("/v1/topology")).json();
    const answers: (readonly [number, unknown])[] = [];
    await using server = await served(({ headers }, response) => {
      const [status, body] = answers.shift()!;
      response.writeHead(headers["x-pass"] ? status : 401, { "content-type": "application/json" })
        .end(typeof body === "string" ? body : JSON.stringify(body));
    });
    const options = {
      endpoints: [` ${server.addr},\r\n`],
      clusterName: "default",
      discover: false,
      cacheTtlMs: 600_000,
      headers: { "x-pass": "1" },
    };
    for (
      const [status, body, words] of [
        [404, "", "mounted"],
        [403, "", "'headers'"],
        [200, "<html>", "no JSON"],
        [200, {}, "no view"],
        [200, { ...good, hash: "fnv" }, '"fnv"'],
        [200, { ...good, cluster: "other" }, '"other"'],
      ] as const
    ) {
      answers.push([status, body]);
      await assertRejects(() => createClient(options), ClusterError, words);
    }
    answers.push([503, ""], [503, ""], [200, good]);
    await (await createClient(options)).close();
    await using mute = await served(() => {});
    await assertRejects(
      () => createClient({ endpoints: [mute.addr], connectTimeoutMs: 1, timeoutMs: 50 }),
      ClusterError,
      "sent nothing",
    );
  });

  it("names the option that is wrong", async () => {
    const wrong = {
      endpoints: [
        [],
        "a:1",
        [undefined],
        ["ftp://a"],
        ["a:99999"],
        ["/cluster"],
        ["http://me:pw@a"],
      ],
      timeoutMs: [0, NaN, "1"],
      cacheTtlMs: [-1],
      discover: ["no"],
      clusterName: [""],
      seeds: [[]],
    };
    const signal = AbortSignal.abort();
    for (const [name, values] of Object.entries(wrong)) {
      for (const value of values) {
        await assertRejects(
          () => createClient({ endpoints: ["a:1"], signal, [name]: value }),
          Error,
          `'${name}'`,
        );
      }
    }
    await assertRejects(
      () => createClient({ etcd: { name: "raft" }, clusterName: "x" }),
      TypeError,
      "etcd()",
    );
  });
});
