// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { createServer } from "node:http2";
import { describe, it } from "node:test";
import { served, settled, testTls } from "../cluster/http/_harness.ts";
import { engineInternalsOf } from "../cluster/member/internals.ts";
import type { DataEntry } from "../cluster/mod.ts";
import { eventually } from "../cluster/coordination/etcd/client/_harness.ts";
import { needs } from "../tests/_needs.ts";
import { dial, metadata, rig, secret, statusOf, Tables } from "./_harness.ts";
import type { KeyValue } from "./migration_pb.ts";
import { migrationHandler, serveMigration } from "./mod.ts";

const entries = (count: number, bytes = 4): DataEntry[] =>
  Array.from({ length: count }, (_, i) => [`k${i}`, `${i}`.padEnd(bytes)]);
const messages = (count: number, bytes?: number) =>
  entries(count, bytes).map(([key, value]) => ({
    key,
    value: new TextEncoder().encode(value as string),
    text: true,
  }));

async function* stream<T>(all: readonly T[], then?: "hang"): AsyncGenerator<T> {
  yield* all;
  if (then === "hang") await new Promise(() => {});
}

async function take(call: AsyncIterable<KeyValue>, count: number): Promise<KeyValue> {
  const iterator = call[Symbol.asyncIterator]();
  for (let i = 1; i < count; i++) await iterator.next();
  return (await iterator.next()).value;
}

describe("MigrationService", needs("net", "read", "env", "sys"), () => {
  it("an export can be imported unchanged", async () => {
    await using world = await rig();
    const { client, tables: { data } } = world;
    data.set(1, [
      ["", ""],
      ["\ufeffключ\0", "\ufeff😀"],
      ["k".repeat(5_000), new Uint8Array()],
      ["x", new Uint8Array(2 ** 20 - 1).fill(255)],
      ...entries(50),
    ]);
    const { success, count } = await client.receivePartition(
      client.streamPartition({ partition: 1 }, metadata()),
      metadata(),
    );
    assertEquals([success, count], [true, 54]);
    assertEquals(data.get(0), data.get(1));
  });

  it("refuses what is wrong, and leaves the data alone", async () => {
    await using world = await rig();
    const { client, tables: { data } } = world;
    data.set(0, entries(2));
    const push = (more: Record<string, string>) =>
      statusOf(
        client.receivePartition(stream(messages(1)), metadata({ replace: "true", ...more })),
      );
    for (const authorization of ["", secret, "Bearer other"]) {
      assertEquals(await push({ authorization }), "Unauthenticated");
      assertEquals(
        await statusOf(client.streamPartition({}, metadata({ authorization }))),
        "Unauthenticated",
      );
      assertEquals(
        await statusOf(client.progress({}, metadata({ authorization }))),
        "Unauthenticated",
      );
    }
    for (const name of ["partition", "after", "count"]) {
      for (const odd of ["", "-1", "1e0", "9".repeat(99)]) {
        assertEquals(await push({ [name]: odd }), "InvalidArgument");
      }
    }
    for (const request of [{ partition: -1 }, { partition: 2 }, { transfer: "x".repeat(129) }]) {
      assertEquals(await statusOf(client.streamPartition(request, metadata())), "InvalidArgument");
    }
    assertEquals(await push({ replace: "no" }), "AlreadyExists");
    assertEquals(await push({ transfer: "forgotten", after: "2" }), "NotFound");
    assertEquals(data.get(0), entries(2));
    assertEquals([await push({}), data.get(0)], ["OK", entries(1)]);
  });

  it("a damaged stream or a failing provider never ends with OK, and leaves no part", async () => {
    await using world = await rig();
    const { client, tables } = world;
    const push = async (last: object, more = {}) => {
      const status = await statusOf(
        client.receivePartition(stream([...messages(3), last]), metadata(more)),
      );
      await eventually(() => assert(!tables.data.has(0)));
      return status;
    };
    assertEquals(await push({ checksum: 1 }), "DataLoss");
    assertEquals(await push({ sequence: 5 }), "DataLoss");
    assertEquals(await push({}, { count: "5" }), "DataLoss");
    assertEquals(await push({ text: true, value: Uint8Array.of(255) }), "InvalidArgument");
    assertEquals(await push({ key: "k", value: new Uint8Array(2 ** 20) }), "ResourceExhausted");
    tables.took = (count) => assert(count < 4, "disk full");
    assertEquals(await push({}), "Internal");
    tables.import = async () => {};
    assertEquals(await push({}), "Internal");
    tables.data.set(1, [["a", "b"], ["c", 7 as never]]);
    assertEquals(await statusOf(client.streamPartition({ partition: 1 }, metadata())), "Internal");
  });

  it("an export resumes after the last entry, from its buffer or from an identical export", async () => {
    await using world = await rig();
    const { tables, coordination } = world;
    tables.data.set(0, entries(200, 4_000));
    const { sequence: after, checksum } = await take(
      world.client.streamPartition({ transfer: "t" }, metadata()),
      30,
    );
    world.cut();
    const rest = () =>
      Array.fromAsync(
        world.client.streamPartition({ transfer: "t", after, checksum: checksum! }, metadata()),
        ({ key }) => key,
      );
    const keys = entries(200).slice(30).map(([key]) => key);
    assertEquals([await rest(), tables.exports], [keys, 1]);
    await coordination.advance(61_000);
    assertEquals([await rest(), tables.exports], [keys, 2]);
    await coordination.advance(61_000);
    tables.data.get(0)!.shift();
    assertEquals(await statusOf(rest()), "Aborted");
  });

  for (const how of ["cut", "cancelled", "unnoticed"]) {
    it(`one import gets each entry once, after a call that is ${how}`, async () => {
      await using world = await rig();
      const [{ tables }, all, abort] = [world, messages(20), new AbortController()];
      const first = statusOf(
        world.client.receivePartition(stream(all.slice(0, 8), "hang"), {
          ...metadata({ transfer: "t" }),
          signal: abort.signal,
        }),
      );
      await new Promise((resolve) => tables.took = (count) => count === 8 && resolve(0));
      if (how === "cut") world.cut();
      if (how === "cancelled") abort.abort();
      const { client } = world;
      const { count, success } = await client.progress({ transfer: "t" }, metadata());
      assertEquals([count, success], [8, false]);
      const from = (after: number) =>
        statusOf(
          client.receivePartition(
            stream(all.slice(after)),
            metadata({ transfer: "t", after: `${after}` }),
          ),
        );
      assertEquals([await from(9), await from(6), await from(20)], ["OutOfRange", "OK", "OK"]);
      assertEquals([tables.data.get(0), tables.imports], [entries(20), 1]);
      assert(await first !== "OK");
    });
  }

  it("an idle caller keeps its transfer for a minute", async () => {
    await using world = await rig({ maxTransfers: 1 });
    const { client, tables, coordination } = world;
    const silent = statusOf(client.receivePartition(stream(messages(1), "hang"), metadata()));
    await new Promise((resolve) => tables.took = resolve);
    const pull = (partition: number) =>
      statusOf(client.streamPartition({ partition, transfer: `t${partition}` }, metadata()));
    assertEquals([await pull(0), await pull(1)], ["Aborted", "ResourceExhausted"]);
    await coordination.advance(61_000);
    assertEquals(
      [await silent, await pull(0), await pull(1), tables.data.size],
      ["DeadlineExceeded", "OK", "OK", 0],
    );
  });

  it("reads little ahead of a slow caller; transfers of a partition that moves fail", async () => {
    await using world = await rig();
    const { a, client, tables, coordination } = world;
    const push = statusOf(client.receivePartition(stream(messages(1), "hang"), metadata()));
    await new Promise((resolve) => tables.took = resolve);
    let read = 0;
    tables.export = async function* () {
      tables.export = () => [];
      while (++read < 2_000) yield ["k", new Uint8Array(65_536)];
    };
    const pull = client.streamPartition({ partition: 1 }, metadata());
    await take(pull, 5);
    await settled(
      ["b"],
      { secret, replicas: 1, partitions: 2, provide: new Tables() },
      coordination,
    );
    await a.drain("a");
    assertEquals([await push, await statusOf(pull)], ["Aborted", "FailedPrecondition"]);
    assert(read < 400, `${read} entries were read`);
    await assertRejects(() => take(client.streamPartition({}, metadata()), 1), Error, "held by b");
  });

  for (const limits of [{ entriesPerSecond: 100 }, { bytesPerSecond: 100_000 }]) {
    it(`respects ${JSON.stringify(limits)} over all calls, in and out`, async () => {
      await using world = await rig({}, Object.assign(new Tables(), { limits }));
      const { clock } = engineInternalsOf(world.a, "test").running("test");
      const calls = [
        (partition: number) =>
          world.client.receivePartition(
            stream(messages(100, 997)),
            metadata({ partition: `${partition}` }),
          ),
        (partition: number) => world.client.streamPartition({ partition }, metadata()),
      ];
      for (const call of calls) {
        const startedMs = clock.now();
        assertEquals(await Promise.all([0, 1].map((one) => statusOf(call(one)))), [
          "OK",
          "OK",
        ]);
        const virtualMs = clock.now() - startedMs;
        assert(Math.abs(virtualMs - 2_000) < 200, `${virtualMs} ms`);
      }
    });
  }

  it("refuses new connections in a shutdown, and lets a running export end", {
    skip: "Deno" in globalThis &&
      "after a GOAWAY, Deno's HTTP/2 client drops data that arrives together with the trailers",
  }, async () => {
    const { a } = await settled(["a"], { secret });
    await using _ = a;
    const [begun, resumed] = [Promise.withResolvers(), Promise.withResolvers()];
    const provide = Object.assign(new Tables(), {
      async *export() {
        begun.resolve();
        await resumed.promise;
        yield ["k", "v"];
      },
    });
    await using server = await serveMigration(a, { listen: "127.0.0.1:0", provide });
    using client = dial(`http://${server.addr}`);
    const running = Array.fromAsync(client.streamPartition({}, metadata()), ({ key }) => key);
    await begun.promise;
    const stopped = server.shutdown();
    using other = dial(`http://${server.addr}`);
    assertEquals(await statusOf(other.streamPartition({}, metadata())), "Unavailable");
    resumed.resolve();
    assertEquals(await running, ["k"]);
    await stopped;
  });

  it("has the member's TLS, is announced, and ends with the member", async () => {
    const tls = testTls();
    const { a } = await settled(["a"], { secret, tls });
    await assertRejects(() => serveMigration(a), TypeError, "'provide'");
    await using server = await serveMigration(a, { listen: "127.0.0.1:0", provide: new Tables() });
    await assertRejects(() => serveMigration(a, { listen: server.addr, provide: new Tables() }));
    const isServed = async (credentials: object) => {
      using client = dial(`https://${a.self.services.migration}`, credentials);
      return await statusOf(client.streamPartition({}, metadata())) === "OK";
    };
    assertEquals([await isServed(tls), await isServed({ ca: tls.ca })], [true, false]);
    await a.close();
    assertEquals(await isServed(tls), false);
  });

  it('needs a long secret beyond loopback, and TLS unless encryption is "off"', async () => {
    const serve = async (encryption, tls, secret = "sixteen letters!") => {
      const { a } = await settled(["a"], {
        secret,
        encryption,
        replicas: 1,
        provide: new Tables(),
      });
      // The signal ends a call that passes the check, before it opens the port.
      const signal = AbortSignal.abort(new Error("passed"));
      return await serveMigration(a, { listen: "0.0.0.0:0", signal, ...tls && { tls } });
    };
    for (const encryption of ["required", "preferred"]) {
      await assertRejects(() => serve(encryption), TypeError, "CK_ENCRYPTION=off");
    }
    for (const [encryption, tls] of [["off"], ["required", testTls()]]) {
      await assertRejects(() => serve(encryption, tls), Error, "passed");
      await assertRejects(() => serve(encryption, tls, "short"), TypeError, "16 characters");
    }
  });

  it("runs in the user's own server, and never without a secret", async () => {
    const provide = new Tables();
    const open = await settled(["a"]);
    assertThrows(() => migrationHandler(open.a, { provide }), TypeError, "'secret'");
    const { a } = await settled(["a"], { secret });
    assertThrows(() => migrationHandler(a, { provide, limits: { bytesPerSecond: 0 } }), RangeError);
    await using server = await served(
      createServer(migrationHandler(a, {
        provide,
        fallback: (_, response) => response.writeHead(403).end(),
      })),
    );
    using client = dial(`http://${server.addr}`);
    using other = dial(`http://${server.addr}/app`);
    assertEquals(await statusOf(client.receivePartition(stream(messages(3)), metadata())), "OK");
    assertEquals(await statusOf(other.progress({})), "PermissionDenied");
  });

  it("refuses another machine in the user's own server while all secrets are short", async () => {
    const statusFrom = async (value?: string, acceptedSecrets: string[] = [], headers = {}) => {
      const { a } = await settled(["a"], { secret, acceptedSecrets });
      await using server = await served(
        createServer(migrationHandler(a, { provide: new Tables() })).prependListener(
          "connection",
          (socket) => void Object.defineProperty(socket, "remoteAddress", { value }),
        ),
      );
      using client = dial(`http://${server.addr}`);
      return await statusOf(client.receivePartition(stream(messages(3)), metadata(headers)));
    };
    assertEquals(await statusFrom("192.0.2.1"), "PermissionDenied");
    assertEquals(await statusFrom(undefined), "PermissionDenied");
    const proxied = { "x-forwarded-for": "192.0.2.1" };
    assertEquals(await statusFrom("127.0.0.1", [], proxied), "PermissionDenied");
    assertEquals(await statusFrom("192.0.2.1", ["a".repeat(16)]), "OK");
    assertEquals(await statusFrom("::ffff:127.0.0.1"), "OK");
  });
});
