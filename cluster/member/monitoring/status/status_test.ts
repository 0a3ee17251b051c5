// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { isThreaded } from "../../../../tests/support/mode.ts";
import { Hono } from "hono";
import type { Planned, Status } from "../../../../dashboard/status.ts";
import { Cluster } from "../../../cluster.ts";
import { backendOf } from "../../../coordination/coordination.ts";
import { gossip } from "../../../coordination/embedded.ts";
import { engineInternalsOf } from "../../internals.ts";
import type { JoinOptions } from "../../../join.ts";
import { inMemory, memory, type MemoryCoordination } from "../../../coordination/memory/memory.ts";
import { gatherInventory } from "../inventory/gather.ts";
import { EventJournal } from "./journal.ts";
import { internalsOf } from "../../internals.ts";
import { monitorOf } from "./monitor.ts";

async function three(options: JoinOptions = {}, world: MemoryCoordination = memory()) {
  const join = (name: string) =>
    Cluster.join({ name, zone: `zone-${name}`, partitions: 12, coordination: world, ...options });
  const [a, b, c] = [await join("a"), await join("b"), await join("c")];
  await world.advance(10_000);
  return { world, join, a, b, c };
}

const read = async <T = Status>(cluster: Cluster, path = "/status"): Promise<T> =>
  await (await cluster.api().request(path)).json();
const accepting = (accept: string) => ({ headers: { accept } });
const byGossip = () => inMemory("gossip", backendOf(gossip())!);

describe("GET /status", () => {
  it("includes each member's own report", async () => {
    const { a, b, c } = await three({ metadata: { version: "4.2" } });
    const { health, members, partitions } = await read(b);
    assertEquals(health, { status: "healthy", ready: true, reasons: [], failureTolerance: 1 });
    assertEquals(
      members.map((
        one,
      ) => [
        one.name,
        one.zone,
        one.state,
        one.leads,
        one.holds,
        one.appVersion,
        one.says?.version,
      ]),
      ["a", "b", "c"].map((name) => [name, `zone-${name}`, "up", 4, 12, "4.2", a.version]),
    );
    for (const { id } of a.partitions) {
      const leader = [a, b, c].find((one) => one.isLeader(id))!;
      const { token, replicas } = partitions[id]!;
      assertEquals([replicas[0], token], [leader.self.name, leader.leadership(id)!.token]);
    }
  });

  it("shows an unreachable member before and after it is marked down", async () => {
    const { world, a } = await three();
    world.pause("c", 30_000);
    assertEquals((await read(a)).health.reasons, ["no answer: c"]);
    await world.advance(10_000);
    const { health, members: [, , c], events } = await read(a);
    assertEquals([health.status, c!.state, c!.leads, c!.answers], ["degraded", "down", 0, false]);
    assert(c!.lastContactMs! > 8_000 && c!.lastContactMs! < 14_000, String(c!.lastContactMs));
    assertEquals(events.filter(({ text }) => text === "c is down").length, 1);
  });

  it("leads the dashboard with the partitions that are served", async () => {
    const { world, a } = await three();
    const figures = async () => {
      const page = await (await a.api().request("/", accepting("text/html"))).text();
      const found = page.matchAll(/<dt>([\w ]+)<\/dt><dd><b class="(\w*)">(\d+)<\/b> of (\d+)/g);
      return [...found].map(([, label, tone, count, of]) =>
        `${label} ${count}/${of} ${tone}`.trim()
      );
    };
    assertEquals((await figures()).at(-1), "Live replicas 3/3");
    world.pause("c", 60_000);
    await world.advance(10_000);
    assertEquals(await figures(), [
      "Partitions served 12/12",
      "Members up 2/3 warn",
      "Views in sync 2/2",
      "Live replicas 2/3 warn",
    ]);
    world.pause("b", 60_000);
    await world.advance(10_000);
    assertEquals((await figures())[0], "Partitions served 0/12 bad");
  });

  it("says what a dead member means for the data, also after its eviction", async () => {
    const { world, a } = await three();
    await a.store("orders").set("1", "tea");
    world.crash("c");
    for (const afterMs of [10_000, 120_000]) {
      await world.advance(afterMs);
      const page = await (await a.api().request("/", accepting("text/html"))).text();
      assertStringIncludes(page, "Without c, every partition has at least 2 live replicas, so its");
      assertMatch(page, /The controller is [ab]\./);
      assertMatch(page, /Members up<\/dt><dd><b class="warn">2<\/b> of 3/);
      assertStringIncludes(page, "Failures tolerated</dt><dd><b>0</b>");
    }
    assertEquals((await read(a)).evicted, ["c"]);
    world.pause("b", 60_000);
    await world.advance(10_000);
    const [{ members, evicted = [] }] = await Promise.all([read(a), world.advance(5_000)]);
    assertEquals([...members.map(({ name }) => name), ...evicted].sort(), ["a", "b", "c"]);
  });

  it("names the data that only a dead member has", async () => {
    const { world, a } = await three({ replicas: 1 });
    for (let key = 0; key < 100; key++) await a.store("orders").set(`${key}`, "tea");
    world.pause("c", 60_000);
    await world.advance(10_000);
    const page = await (await a.api().request("/", accepting("text/html"))).text();
    assertStringIncludes(page, "Without c, the data of 4 of 12 partitions is unavailable");
    assertMatch(page, /data-label="entries">\d+ <small class="warn">partial/);
  });

  it("marks every count that is not complete", async () => {
    const { world, a } = await three();
    for (let key = 0; key < 100; key++) await a.store("orders").set(`${key}`, "tea");
    for (const name of "bc") world.pause(name, 12_000);
    await world.advance(8_000);
    const page = await (await a.api().request("/", accepting("text/html"))).text();
    assertStringIncludes(page, 'data-label="entries"><span class="warn">unknown');
    assertStringIncludes(page, "reaches no majority, so it cannot serve the data");
    const runtime = engineInternalsOf(a, "test").running("test");
    const query = { details: false, prefix: "", limit: 10 };
    let inventory;
    for (let step = 0; step < 300; step++) {
      [inventory] = await Promise.all([gatherInventory(runtime, query, 20), world.advance(50)]);
      assert(inventory.stores[0].entries === 100 || inventory.uncounted > 0, `step ${step}`);
    }
    assertEquals([inventory.stores[0].entries, inventory.uncounted], [100, undefined]);
  });

  it("every member reports the one whose view is stuck", async () => {
    const { world, join, a, c } = await three();
    const runtime = engineInternalsOf(c, "test").running("test");
    const { state, view } = runtime;
    const stuck = (value) => ({ get: () => value, set() {} });
    Object.defineProperties(runtime, { state: stuck(state), view: stuck(view) });
    await join("d");
    await world.advance(10_000);
    for (const asked of [a, c]) {
      const { health, members } = await read(asked);
      assert(health.reasons.includes("divergent view: c"), health.reasons.join());
      assertEquals(members[2]!.differs!.lines[0], "sees d as no member; most say up");
    }
  });

  it("has, on a new member, the events from before its time, each once", async () => {
    const { world, join, c } = await three();
    await c.leave();
    const d = await join("d");
    await world.advance(5_000);
    const { events } = await read(d);
    assertEquals(
      events.filter(({ type }) => type === "join" || type === "leave").map(({ text }) => text),
      ["b joined", "c joined", "c left", "d joined"],
    );
  });

  it("counts the bytes of moves that other members carry", async () => {
    let length = 0;
    const { world, join, a } = await three({
      replicas: 1,
      provide: {
        durable: false,
        export: () => Array.from({ length }, (_, i) => [`${i}`, "x".repeat(10_000)] as const),
        import: (_, entries) => Array.fromAsync(entries),
        remove: () => {},
        limits: { bytesPerSecond: 50_000 },
      },
    });
    length = 200;
    await join("d");
    await world.advance(15_000);
    const { moves, rebalance } = await read(a);
    assertEquals(rebalance, { done: 0, total: 3 });
    assert(
      moves.some(({ from, to, bytes }) => from !== "a" && to === "d" && bytes! > 0),
      JSON.stringify(moves),
    );
  });

  it("reports the progress of a store's snapshot transfer", async () => {
    const world = memory();
    const join = (name: string) => Cluster.join({ name, coordination: world, partitions: 1 });
    const a = await join("a");
    for (let i = 0; i < 40; i++) await a.store("s").set(`${i}`, "x".repeat(100_000));
    await join("b");
    const { reporter } = monitorOf(internalsOf(a, "test").inner?.() ?? a);
    for (let ms = 0; ms < 5_000 && !reporter!.report({}).moves[0]?.progress; ms++) {
      await world.advance(1);
    }
    world.pause("b", 2_000);
    const { to, bytes, progress } = (await read(a)).moves[0]!;
    assertEquals([to, Math.round(bytes! / progress! / 1e6)], ["b", 4]);
  });

  it("and the page show no secret, setting, entry or other metadata", async () => {
    const { a } = await three({ secret: "private-1", metadata: { url: "private-2" } });
    await a.setting("private-3").set("private-4");
    await a.store("public-5").set("private-6", "private-7");
    for (const path of ["/", "/status"]) {
      const text = await (await a.api().request(path, accepting("text/html"))).text();
      assertStringIncludes(text, "zone-c");
      assertStringIncludes(text, "public-5");
      assert(!text.includes("private"));
    }
  });

  it("finds that members with gossip see the same", async () => {
    const { a } = await three({}, byGossip());
    const { health, members, controller } = await read(a);
    assertEquals([health.reasons, controller], [[], undefined]);
    assertEquals(new Set(members.map(({ says }) => says!.viewHash)).size, 1);
  });

  it("answers before the start, and ends its streams with close()", async () => {
    const cluster = new Cluster({ name: "a", advertiseAddr: "", coordination: memory() });
    if (!isThreaded()) assertEquals((await read(cluster)).health.reasons, ["was not started yet"]);
    await cluster.start();
    const { body } = await cluster.api().request("/status", accepting("text/event-stream"));
    const reader = body!.getReader();
    assertMatch(new TextDecoder().decode((await reader.read()).value), /^data: {"format":1.*\n\n$/);
    await cluster.close();
    assert((await reader.read()).done);
    assertEquals((await cluster.api().request("/status")).status, 503);
  });
});

describe("the root of api()", () => {
  it("serves the dashboard to requests that accept HTML, and JSON otherwise", async () => {
    const cluster = await Cluster.join({ coordination: memory() });
    const app = new Hono().route("/ops", cluster.api());
    for (
      const [path, accept, type] of [
        ["/ops", "text/html,application/xml;q=0.9,*/*;q=0.8", "text/html"],
        ["/ops/", "TEXT/HTML; q=0.5", "text/html"],
        ["/ops", "*/*", "application/json"],
        ["/ops", "text/html;q=0, application/json", "application/json"],
      ] as const
    ) {
      const { headers } = await app.request(path, accepting(accept));
      assertEquals(
        [headers.get("content-type")!.split(";")[0], headers.get("vary")],
        [type, "accept"],
      );
    }
    assertEquals((await app.request("/ops/nothing/", accepting("text/html"))).status, 404);
    assertEquals((await app.request("/ops/status", { method: "POST" })).status, 405);
  });
});

describe("GET /plan", () => {
  const copies = ({ partitions }: Cluster) =>
    partitions.flatMap(({ id, replicas }) => replicas.map(({ name }) => `${id} ${name}`));

  for (const make of [memory, byGossip]) {
    it(`predicts what a join and a drain move, with ${make().name}()`, async () => {
      const { world, join, a, b } = await three({ replicas: 2 }, make());
      const changes = { "add=d@zone-d": () => join("d"), "drain=b": () => b.drain("b") };
      for (const [query, change] of Object.entries(changes)) {
        const before = copies(a);
        const { moves } = await read<Planned>(a, `/plan?${query}`);
        assert(moves.length > 0);
        await change();
        await world.advance(10_000);
        assertEquals(
          moves.map(({ partition, to }) => `${partition} ${to}`).sort(),
          copies(a).filter((copy) => !before.includes(copy)).sort(),
        );
      }
    });
  }

  it("reports dropped replicas and rejects invalid plans", async () => {
    const { a } = await three();
    assertEquals(await read<Planned>(a, "/plan"), { moves: [], dropped: [] });
    assertEquals((await read<Planned>(a, "/plan?drain=c")).dropped.length, 12);
    const many = Array.from({ length: 101 }, (_, i) => `add=${i}`).join("&");
    for (
      const query of ["drain=x", "add=a", "add=", "add=x&add=x", "drain=a&drain=b&drain=c", many]
    ) {
      assertEquals((await a.api().request(`/plan?${query}`)).status, 400, query);
    }
  });

  it("refuses for a while when plans have taken long", async () => {
    const { a } = await three();
    let nowMs = 0;
    const clock = { now: () => nowMs += 500 };
    Object.defineProperty(engineInternalsOf(a, "test").running("test"), "clock", { value: clock });
    assertEquals((await a.api().request("/plan")).status, 200);
    const { status, headers } = await a.api().request("/plan");
    assertEquals(status, 429);
    nowMs += 1_000 * Number(headers.get("retry-after"));
    assertEquals((await a.api().request("/plan")).status, 200);
  });
});

describe("lost partitions", () => {
  it("are logged once by each member, counted, and shown at the top of the dashboard", async () => {
    const errors = [];
    const error = (text, { partitions }) => errors.push([text.split(",")[0], partitions]);
    const logger = { debug() {}, info() {}, warn() {}, error };
    const { world, join, a } = await three({ replicas: 1, minReplicas: 1, logger });
    await Promise.all(Array.from({ length: 200 }, (_, i) => a.store("s").set(`${i}`, i)));
    const ids = a.partitions.filter(({ leader }) => leader.name === "c").map(({ id }) => id);
    world.crash("c");
    await world.advance(5_000);
    await a.remove("c", { force: true });
    await world.advance(2_000);
    const later = await join("d");
    await world.advance(5_000);
    assertEquals(errors, Array(2).fill(["4 of 12 partitions lost all in-sync replicas", ids]));
    const metrics = await (await a.metricsRoutes().request("/metrics")).text();
    assertStringIncludes(metrics, "clusterkit_partitions_lost_total 4");
    for (const member of [a, later]) {
      const page = await (await member.api().request("/", accepting("text/html"))).text();
      assertStringIncludes(page, `writes may be gone: partitions ${ids.join(", ")} lost all`);
    }
  });
});

describe("EventJournal", () => {
  it("keeps the last 200 lines, and makes one of many changes of partitions", () => {
    const journal = new EventJournal();
    for (let i = 0; i < 300; i++) {
      journal.add(
        {
          type: "partitionLost",
          detail: { partition: i as never, timestampMs: i, clusterSize: 1 },
        },
        i,
        i * 10_000,
      );
    }
    for (let id = 0; id < 300; id++) {
      const detail = { before: { id }, after: { id, leader: { name: "a" } } } as never;
      journal.add({ type: "partitionChange", detail }, 300, 300);
    }
    const texts = journal.upTo(Infinity).map(({ text }) => text);
    assertEquals(
      [texts.length, texts[0], texts.at(-1)],
      [
        200,
        "partition 101 lost all in-sync replicas",
        "leaders changed for partitions 0, 1, 2, 3, 4, 5, 6, 7, and 292 more",
      ],
    );
  });
});
