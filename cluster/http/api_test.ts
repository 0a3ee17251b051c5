// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { Hono } from "hono";
import { describe, it } from "node:test";
import { isThreaded } from "../../tests/support/mode.ts";
import { needs } from "../../tests/_needs.ts";
import { listen } from "../../transport/mod.ts";
import { Cluster } from "../cluster.ts";
import { memory } from "../coordination/memory/memory.ts";
import { queue } from "../services/messaging.ts";
import { settled } from "./_harness.ts";
import { ADMIN_OPERATIONS } from "../member/operator/admin_operations.ts";
import { READS, ROUTING_READS } from "./reads.ts";

const secret = "a wonderful secret";
const two = () => settled(["a", "<b>"], { hash: "md5", secret });

async function ask(api: Hono, path: string, init?: RequestInit) {
  const response = await api.request(path, init);
  const { status, headers } = response;
  const text = await response.text();
  if (text !== "") assert(headers.get("content-type")!.startsWith("application/json"), path);
  return { status, headers, body: text && JSON.parse(text) };
}

const READ_PATHS = ["/health", "/ready", ...Object.keys({ ...ROUTING_READS, ...READS })];

function order(body: unknown, bearer = secret): RequestInit {
  const isRaw = typeof body === "string" || body instanceof ReadableStream;
  const headers = { authorization: `Bearer ${bearer}` };
  return {
    method: "POST",
    headers,
    body: isRaw ? body : JSON.stringify(body),
    duplex: "half",
  } as RequestInit;
}

describe("cluster.api()", () => {
  it("has the document that clients of the Go ClusterKit read, with a true tag", async () => {
    const { a, b } = await two();
    const { body, headers } = await ask(a.api(), "/");
    assertEquals(body.hash_config, {
      algorithm: "md5",
      encoding: "big_endian_uint32",
      modulo: 8,
      format: "partition-%d",
    });
    assertEquals(body.cluster.config, {
      cluster_name: "default",
      partition_count: 8,
      replication_factor: 3,
    });
    assertEquals(body.cluster.nodes.map(({ ip }: { ip: string }) => ip), [
      b.self.addr,
      a.self.addr,
    ]);
    const [leader, replica] = a.replicas("user:123");
    assertEquals(body.cluster.partition_map.partitions["partition-0"], {
      id: "partition-0",
      primary_node: leader!.name,
      replica_nodes: [replica!.name],
    });
    assertEquals((await ask(b.api(), "/cluster")).body, body);
    const again = async (tag: string) =>
      (await ask(a.api(), "/", { headers: { "if-none-match": tag } })).status;
    const etag = headers.get("etag")!;
    assertEquals(headers.get("cache-control"), "no-cache");
    assertEquals([await again(etag), await again(`"1", W/${etag}`)], [304, 304]);
    await a.transferLeadership("user:123", replica!.name);
    assertEquals(await again(etag), 200);
  });

  it("mounted anywhere: JSON with the epoch, 405 and 404; the app keeps its routes", async () => {
    const { a } = await two();
    const app = new Hono().route("/c", a.api()).get(
      "/c/own",
      (c) => c.json("own", 404),
    );
    for (const path of READ_PATHS.map((path) => `/c${path}`.replace(/\/$/, ""))) {
      assertEquals((await ask(app, `${path}?key=x`)).body.epoch, a.version, path);
      const { status, headers } = await ask(app, path, { method: "DELETE" });
      assertEquals([status, headers.get("allow")], [405, "GET, HEAD"]);
    }
    assertEquals((await ask(app, "/c/drain")).headers.get("allow"), "POST");
    assertEquals((await ask(app, "/c/join", { method: "POST" })).status, 501);
    assertEquals((await ask(app, "/c/nope")).status, 404);
    assertEquals((await ask(a.api(), "/nope")).status, 404);
    assertEquals((await ask(app, "/c/own")).body, "own");
    const atRoot = new Hono().route("/", a.api());
    assertEquals(await (await atRoot.request("/nope")).text(), "404 Not Found");
  });

  it("reports key placement, the controller, and paginated members", async () => {
    const { a, b } = await two();
    const get = async (path: string) => (await ask(b.api(), path)).body;
    const where = await get("/where?key=ключ");
    assertEquals([where.partition, where.leader.ip], [6, a.leader("ключ")!.addr]);
    assertEquals((await get("/partitions/stats")).partitions_per_node, { "<b>": 4, a: 4 });
    const { leader_id, leader_ip, term } = await get("/consensus/leader");
    assertEquals([leader_id, leader_ip, term > 0], ["a", a.self.addr, true]);
    const before = await get("/consensus/stats");
    assertEquals([before.term, before.last_log_term], [term, term]);
    await b.setting("x").set(1);
    assert((await get("/consensus/stats")).applied_index > before.applied_index);
    const [first, second] = [await get("/nodes?limit=1"), await get("/nodes?offset=1")];
    assertEquals([first.nodes[0].id, first.has_more, first.next_offset], ["<b>", true, 1]);
    assertEquals([second.nodes[0].id, second.has_more], ["a", false]);
  });

  it("reports accurately before startup, when isolated, and after shutdown", async () => {
    const statuses = (cluster: Cluster) =>
      Promise.all(
        ["/health", "/health/detailed", "/ready", "/"].map(async (path) =>
          (await ask(cluster.api(), path)).status
        ),
      );
    // Only join() has a thread, and it returns a member that has started.
    if (!isThreaded()) {
      assertEquals(await statuses(new Cluster({ advertiseAddr: "", coordination: memory() })), [
        200,
        503,
        503,
        503,
      ]);
    }
    const { coordination, a, b } = await two();
    assertEquals(await statuses(b), [200, 200, 200, 200]);
    coordination.split(["a"], ["<b>"]);
    await coordination.advance(10_000);
    assertEquals(await statuses(b), [200, 503, 503, 200]);
    assertEquals((await ask(b.api(), "/ready")).body.reasons, b.health.reasons);
    assertEquals((await ask(b.api(), "/pause", order({ forMs: 1 }))).body.reason, "noMajority");
    // Of two members one votes, and goes on alone.
    const { healthy, status } = (await ask(a.api(), "/health/detailed")).body;
    assertEquals([healthy, status], [false, "degraded"]);
    await a.close();
    assertEquals((await ask(a.api(), "/ready")).status, 503);
    assertEquals((await a.api().get("/own", (c) => c.text("")).request("/own")).status, 200);
  });

  it("accepts admin requests only with the secret, and none without a configured secret", async () => {
    const { a } = await two();
    const api = a.api();
    for (const path of Object.keys(ADMIN_OPERATIONS)) {
      for (const wrong of ["", secret.slice(0, -1), `${secret}s`]) {
        assertEquals((await ask(api, path, order({}, wrong))).status, 401);
      }
    }
    assertEquals((await ask(api, "/pause", order('\ufeff{"forMs":1}\r\n'))).status, 200);
    const wide = await ask(api, "/pause", {
      ...order(""),
      body: Uint8Array.of(0xff, 0xfe, 0x7b, 0),
    });
    assertEquals([wide.status, wide.body.error.includes("not UTF-8")], [400, true]);
    assertEquals((await ask(api, "/rebalance", order({ dryRun: true }))).body.result.moves, []);
    assertEquals((await ask(api, "/remove", order({ member: "a" }))).body.reason, "alive");
    const to = a.partitions[3]!.replicas[1]!.name;
    await ask(api, "/transfer", order({ partition: "partition-3", to }));
    assertEquals(a.partitions[3]!.leader!.name, to);
    await ask(api, "/drain", order({ member: "<b>" }));
    assert(a.partitions.every(({ replicas }) => replicas.length === 1));
    assertEquals((await ask((await settled(["a"])).a.api(), "/pause", order({}))).status, 403);
    const foreign = (await settled(["a"], { secret: "тайна этого кластера " })).a.api();
    assertEquals(
      (await ask(
        foreign,
        "/pause",
        order({ forMs: 0 }, encodeURIComponent("тайна этого кластера ")),
      )).status,
      200,
    );
  });

  it("pauses and resumes a queue", async () => {
    const { a, coordination } = await two();
    async function post(body) {
      let response;
      void ask(a.api(), "/pause-queue", order(body)).then((one) => response = one);
      for (let i = 0; i < 10_000 && !response; i++) await coordination.advance(10);
      return [response.status, await queue(a, "mail").isPaused()];
    }
    assertEquals(await post({ queue: "mail", paused: true }), [200, true]);
    assertEquals(await post({ queue: "mail", paused: "false" }), [400, true]);
    assertEquals(await post({ queue: "", paused: false }), [400, true]);
    assertEquals(await post({ queue: "mail", paused: false }), [200, false]);
  });

  it("lists a queue's failed tasks without their data, and retries one", async () => {
    const { a, coordination } = await two();
    const post = async (path, body) =>
      (await Promise.all([ask(a.api(), path, order(body)), coordination.advance(1_000)]))[0].body;
    const mail = queue(a, "mail");
    await mail.add("private", { id: "1", key: "k", attempts: 1 });
    const worker = mail.work(() => Promise.reject(new Error("refused")));
    await coordination.advance(1_000);
    await Promise.all([worker.close(), coordination.advance(1_000)]);
    const { tasks: [{ failedMs: _, ...task }], truncated } =
      (await post("/failed-tasks", { queue: "mail" })).result;
    assertEquals(
      [task, truncated],
      [{ id: "1", key: "k", error: "Error: refused", attempts: 1 }, false],
    );
    for (const isRetried of [true, false]) {
      const { result } = await post("/retry-task", { queue: "mail", id: "1", key: "k" });
      assertEquals(result, isRetried);
    }
  });

  it("rejects invalid parameters without side effects", async () => {
    const { a, coordination } = await two();
    const [{ version }, api] = [a, a.api()];
    const texts = ["", "NaN", "-1", "1e9", "0x1", "∞", "__proto__", "\0\r\n", "9".repeat(20_000)];
    const odd: unknown[] = [...texts, -1, 1e308, null, [], [1], {}, { toString: 1 }];
    const good = { member: "a", to: "a", partition: 0, dryRun: true, forMs: 1 };
    for (const [path, { fields }] of Object.entries(ADMIN_OPERATIONS)) {
      const others = Object.fromEntries(
        Object.entries(good).filter(([name]) => fields.includes(name)),
      );
      const bodies = [...fields, "dry_run"].flatMap((field) =>
        // Nearly every string is the name of a queue, and this route needs nothing else.
        odd.filter((value) =>
          !(path === "/failed-tasks" && field === "queue" && value && typeof value === "string")
        )
          .map((value) => ({ ...others, [field]: value }))
      );
      for (const body of [...bodies, "{", "[]", "null", "[".repeat(100_000)]) {
        const answer = await ask(api, path, order(body));
        assert([400, 409].includes(answer.status), `${path} ${JSON.stringify(body)}`);
        assert(answer.body.error.length < 300);
      }
    }
    for (
      const query of ["/nodes?limit", "/nodes?offset", "/v1/watch?epoch", "/v1/topology?epoch"]
    ) {
      for (const text of texts) {
        assertEquals(
          (await ask(api, `${query}=${encodeURIComponent(text)}`)).status,
          400,
        );
      }
    }
    const text = fc.oneof(fc.string(), fc.string({ unit: "binary" }), fc.integer().map(String));
    await fc.assert(
      fc.property(fc.constantFrom(...READ_PATHS), text, async (path, one) => {
        assert(
          [200, 400].includes(
            (await ask(api, `${path}?key=%${one}&limit=${one}&offset=${one}`)).status,
          ),
        );
      }),
      { numRuns: 200, seed: 132 },
    );
    await coordination.advance(1_000);
    assertEquals(a.version, version);
    await settled(["c"], { secret }, coordination);
    assertEquals(a.members.length, 3);
  });

  it("enforces the body's size limit and timeout", async () => {
    const { a } = await settled(["a"], { secret });
    let chunks = 0;
    const long = new ReadableStream({
      pull: (sink) => ++chunks > 160 ? sink.close() : sink.enqueue(new Uint8Array(65_536)),
    });
    assertEquals((await ask(a.api(), "/pause", order(long))).status, 413);
    assert(chunks < 20);
    assertEquals(
      (await ask(a.api({ maxBodyBytes: 4 }), "/pause", order({ forMs: 1 }))).status,
      413,
    );
    assertEquals(
      (await ask(a.api({ bodyTimeoutMs: 1 }), "/pause", order(new ReadableStream()))).status,
      408,
    );
    assertThrows(() => a.api({ maxStreams: -1 }), RangeError, "maxStreams");
  });

  it("refuses 10 MB on a socket before they are sent", needs("net", "env"), async () => {
    const { a } = await settled(["a"], { secret });
    await using server = await listen({ fetch: a.api().fetch as never });
    const socket = (await import("node:net")).connect(server.port, "127.0.0.1");
    socket.write(
      `POST /pause HTTP/1.1\r\nhost: x\r\nauthorization: Bearer ${secret}\r\ncontent-length: 10000000\r\n\r\n{`,
    );
    const answer = await new Promise((resolve, reject) =>
      socket.once("data", resolve).on("error", reject)
    );
    socket.destroy();
    assertEquals(String(answer).slice(0, 12), "HTTP/1.1 413");
  });
});
