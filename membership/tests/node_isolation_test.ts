// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import type { DnsResolver } from "../../discovery/dns_resolver.ts";
import { keptLog } from "./_harness.ts";
import { addressOf, names, world } from "./_harness_world.ts";
import { JoinError } from "../errors.ts";

const root = Symbol.for("logtape.rootLogger");

/** The console output of `run` when LogTape is not loaded: other tests of the same process may have loaded it. */
async function printed(run: () => Promise<void>): Promise<readonly string[]> {
  const lines: string[] = [];
  const scope = globalThis as { [root]?: unknown };
  const { warn } = console;
  const loaded = scope[root];
  delete scope[root];
  console.warn = (message: string, fields: unknown) => {
    lines.push(`${message} ${JSON.stringify(fields)}`);
  };
  try {
    await run();
  } finally {
    console.warn = warn;
    if (loaded !== undefined) scope[root] = loaded;
  }
  return lines;
}

describe("a Node that cannot reach its seeds", () => {
  it("warns within seconds, on the console by default", async () => {
    const lines = await printed(async () => {
      const w = world();
      w.network.transport(addressOf("b")).serve({ packet: () => {}, connection: () => {} });
      const a = w.create("a", { logger: undefined as never, rejoinIntervalMs: Infinity });
      const started = a.start([addressOf("b")]); // b accepts the connection but never responds
      started.catch(() => {});
      assertEquals([a.health.isolated, a.health.admitted], [true, true]);
      await w.clock.advance(5_000);
      assertStringIncludes(a.health.lastError!.message, "it looked for 10.0.0.2:80");
      await w.end();
    });
    assertEquals(lines.length, 1);
    assertStringIncludes(lines[0]!, '@ck/cluster: no other node was reached yet {"node":"a"');
  });

  it("warns through the configured logger instead of the console", async () => {
    const logger = keptLog();
    const lines = await printed(async () => {
      const w = world();
      const a = w.create("a", { logger });
      await assertRejects(() => w.during(a.start([addressOf("b")])), JoinError);
      await w.clock.advance(5_000);
      assertEquals(a.health.isolated, true);
      await w.end();
    });
    assertEquals(lines, []);
    assert(logger.lines.includes("warn missing peers could not be joined"));
  });

  it("is isolated only until it first sees a peer", async () => {
    const w = world();
    const [a, b] = [w.create("a"), w.create("b")];
    await assertRejects(() => w.during(a.start([addressOf("b")])), JoinError);
    await b.start();
    assertEquals([a.health.isolated, b.health.isolated], [true, false]);
    assert(await w.clock.until(() => names(a.peers) === "ab", 10_000));
    assertEquals(a.health.isolated, false);
    await w.during(b.stop());
    assert(await w.clock.until(() => names(a.peers) === "a", 10_000));
    assertEquals(a.health.isolated, false);
    await w.end();
  });

  it("a node that is its only seed is not isolated", async () => {
    const w = world();
    const logger = keptLog();
    const none = () => Promise.reject(new Error("no such record"));
    const resolver: DnsResolver = {
      resolve4: () => Promise.resolve(["10.0.0.1"]),
      resolve6: none,
      resolveSrv: none,
    };
    const a = w.create("a", { logger, resolver });
    await w.during(a.start(["seed.test:80"])); // resolves only to this node
    await w.clock.advance(120_000);
    assertEquals([a.health.isolated, a.health.lastError], [false, undefined]);
    assertEquals(logger.lines.filter((line) => /^(warn|error)/.test(line)), []);
    await w.end();
  });

  it("reports no rejoin when the only responder has the same name", async () => {
    const w = world();
    const logger = keptLog();
    const a = w.create("a", { logger });
    await assertRejects(() => w.during(a.start(["10.0.0.99:80"])), JoinError);
    const twin = w.create("a", { advertiseAddr: "10.0.0.99:80" });
    await twin.start();
    await w.clock.advance(70_000);
    assert(
      logger.lines.includes(
        "warn the node is still alone: the responding peer may have the same name or address",
      ),
    );
    assert(!logger.lines.includes("info missing peers were joined"));
    await w.end();
  });
});

describe("two Nodes of one name in a process", () => {
  it("notifies the older node, whose shutdown leaves the name to the newer one", async () => {
    const w = world();
    const served = (address: string) =>
      Object.assign(w.network.transport(address), { routes: () => undefined as never });
    const logger = keptLog();
    const b = w.create("b");
    await b.start();
    const old = w.create("a", { transport: served(addressOf("a")), logger });
    await w.during(old.start([addressOf("b")]));
    const reported: string[] = [];
    old.addEventListener("replaced", ({ detail }) => {
      reported.push(detail.advertiseAddr);
      void old.stop();
    });
    const advertiseAddr = "10.0.0.9:80";
    const next = w.create("a", { transport: served(advertiseAddr), advertiseAddr, generation: 2 });
    await w.during(next.start([addressOf("b")]));
    assertEquals([reported, next.health.phase], [[advertiseAddr], "started"]);
    assert(logger.lines.includes("warn another node of this name was started in this process"));
    const changes: number[] = [];
    assert(await w.clock.until(() => b.peers[0]?.addr === advertiseAddr, 10_000));
    b.observe((peers) => void changes.push(peers.length));
    await w.clock.advance(60_000);
    assertEquals([names(b.peers), old.health.phase, changes], ["ab", "stopped", []]);
    await w.end();
    const after = w.create("a", { transport: served(addressOf("c")) });
    await after.start(); // the name is free, so no node is notified
    assertEquals([reported.length, next.health.phase], [1, "stopped"]);
    await w.end();
  });
});
