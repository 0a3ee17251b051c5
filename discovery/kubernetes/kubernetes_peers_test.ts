// @ts-nocheck: test code
import { copyFileSync, rmSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { FakeApiServer, list, pem, slice } from "./_harness.ts";
import { kubernetesPeers, type KubernetesPeersOptions } from "./kubernetes_peers.ts";

const event = (type: string, object: object) => `${JSON.stringify({ type, object })}\n`;
const status = (code: number, message: string) => ({ kind: "Status", code, message });
const one = slice("a", 9, ["10.0.0.1"]);

async function until(what: string, holds: () => boolean | Promise<boolean>) {
  for (const limit = performance.now() + 20_000; !await holds(); await turn()) {
    assert(performance.now() < limit, `never: ${what}`);
  }
}

/** A pod with a manual clock. */
async function pod(options: Partial<KubernetesPeersOptions> = {}) {
  const server = new FakeApiServer();
  await server.start();
  let nowMs = 0;
  let timer: { atMs: number; fire: () => void } | undefined;
  const peers = kubernetesPeers({
    service: "shop",
    port: 1,
    apiServer: `127.0.0.1:${server.port}`,
    accountDir: server.accountDir,
    clock: {
      now: () => nowMs,
      setTimer(afterMs, fire) {
        timer = { atMs: nowMs + afterMs, fire };
        return () => timer = undefined;
      },
    },
    ...options,
  });
  const self = {
    server,
    peers,
    hasTimer: () => timer !== undefined,
    /** Advances the clock to the timer. @returns The elapsed time. */
    wait() {
      const { atMs, fire } = timer!;
      const passedMs = atMs - nowMs;
      [nowMs, timer] = [atMs, undefined];
      fire();
      return passedMs;
    },
    /** Advances the clock while the discovery is in use. */
    async pass(seconds: number) {
      for (let i = 0; i < seconds; i++) {
        if (timer!.atMs <= nowMs + 1_000) self.wait();
        else nowMs += 1_000;
        await peers.discover();
      }
    },
    /** Returns the next request, asserting a watch from `version`, or a list if there is none. */
    async next(version?: string) {
      await until("a request", () => server.received.length > 0);
      const received = server.received.shift()!;
      assertEquals(
        [received.query.resourceVersion, received.query.watch],
        [version, version && "true"],
      );
      return received;
    },
    /** Lists one pod. @returns The response to the watch that follows. */
    async listed() {
      const found = peers.discover();
      (await self.next()).response.end(list(10, [one]));
      assertEquals(await found, ["10.0.0.1:1"]);
      return (await self.next("10")).response;
    },
    finds: (addrs: string) => until(addrs, async () => (await peers.discover()).join() === addrs),
    /** Waits for a failure, during which the pod stays known. */
    fails: (why: RegExp) =>
      until(String(why), async () => {
        let reported: unknown;
        const found = await peers.discover({ onFailure: ({ error }) => reported = error });
        assert(found.includes("10.0.0.1:1"));
        return reported !== undefined && why.test(String(reported));
      }),
    async [Symbol.asyncDispose]() {
      await peers.close();
      await server.close();
    },
  };
  return self;
}

describe("kubernetesPeers()", needs("net", "read", "write", "env", "sys"), () => {
  for (const [family, dual] of [[4, "10.0.0.2:1"], [6, "[fd00::2]:1"]] as const) {
    it(`lists each pod once, ready or not, with IPv${family} first`, async () => {
      await using p = await pod({ portName: "members", family });
      const found = p.peers.discover();
      const { response, ...received } = await p.next();
      assertEquals(received, {
        method: "GET",
        path: "/apis/discovery.k8s.io/v1/namespaces/prod/endpointslices",
        query: { labelSelector: "kubernetes.io/service-name=shop" },
        authorization: "Bearer first",
      });
      const ending = { addresses: ["10.0.0.4"], conditions: { ready: false, terminating: true } };
      response.end(list(10, [
        one,
        slice("b", 1, ["fd00::2", "fd00::3"]),
        slice("c", 1, ["10.0.0.1", "10.0.0.2", "no address"]),
        slice("d", 1, [], { endpoints: null, ports: null }),
        slice("e", 1, [], { endpoints: [ending, null, {}], ports: [{ name: "members", port: 2 }] }),
        slice("f", 1, ["10.0.0.5"], { addressType: "FQDN" }),
        null,
      ]));
      assertEquals(await found, ["10.0.0.1:1", dual, "10.0.0.4:2", "[fd00::3]:1"].sort());
    });
  }

  it("follows pages, including empty ones, and restarts when they expire", async () => {
    await using p = await pod();
    const found = p.peers.discover();
    for (
      const [token, code, body] of [
        [undefined, 200, list(1, [slice("old", 1, ["10.0.0.9"])], { continue: "a&b" })],
        ["a&b", 410, JSON.stringify(status(410, "expired"))],
        [undefined, 200, list(2, [one], { continue: "c" })],
        ["c", 200, list(2, [], { continue: "d" })],
        ["d", 200, list(2, [slice("b", 1, ["10.0.0.2"])])],
      ] as const
    ) {
      const { query, response } = await p.next();
      assertEquals(query.continue, token);
      response.writeHead(code).end(body);
    }
    assertEquals(await found, ["10.0.0.1:1", "10.0.0.2:1"]);
  });

  it("applies events, skips unknown ones, and resumes from the last", async () => {
    await using p = await pod();
    const watch = await p.listed();
    watch.write(event("ADDED", slice("b", 11, ["10.0.0.1", "10.0.0.2"])));
    await p.finds("10.0.0.1:1,10.0.0.2:1");
    watch.write(event("NEW", slice("x", 99, ["10.0.0.9"])) + event("DELETED", slice("a", 12, [])));
    watch.write(event("ADDED", slice("c", 13, ["10.0.0.3"])));
    await p.finds("10.0.0.1:1,10.0.0.2:1,10.0.0.3:1");
    watch.write(event("MODIFIED", slice("b", 14, ["10.0.0.2"])));
    watch.end(event("BOOKMARK", { metadata: { resourceVersion: "50" }, endpoints: null }));
    const { query } = await p.next("50");
    assertEquals([query.allowWatchBookmarks, query.timeoutSeconds], ["true", "30"]);
    assertEquals(await p.peers.discover(), ["10.0.0.2:1", "10.0.0.3:1"]);
  });

  it("reads long lines, and lines split inside a character", async () => {
    await using p = await pod();
    const watch = await p.listed();
    const added = event("ADDED", slice("é", 11, ["10.0.0.2"], { note: "x".repeat(100_000) }));
    const bytes = new TextEncoder().encode(added + event("DELETED", slice("é", 12, [])));
    const cut = bytes.lastIndexOf(0xa9);
    watch.write(bytes.subarray(0, cut));
    await p.finds("10.0.0.1:1,10.0.0.2:1");
    watch.write(bytes.subarray(cut));
    await p.finds("10.0.0.1:1");
  });

  const json = (code: number, message: string) => JSON.stringify(status(code, message));
  for (
    const [code, body, why, version, leastMs] of [
      [200, "", /at once/, undefined, 800],
      [200, "<html>\n", /not a watch event/, undefined, 800],
      [200, event("ERROR", status(500, "internal")), /500 \(internal/, undefined, 800],
      [403, json(403, "cannot watch"), /cannot watch.*a Role/, undefined, 800],
      [429, "Too many requests, please try again later.\n", /Too many/, "10", 3_000],
      [429, json(429, "storage is (re)initializing"), /initializing/, "10", 3_000],
      [503, json(503, "apiserver is shutting down"), /shutting down/, "10", 3_000],
    ] as const
  ) {
    it(`keeps its pods, waits, and ${version ? "watches" : "lists"} after ${why}`, async () => {
      await using p = await pod();
      (await p.listed()).writeHead(code, version ? { "retry-after": "3" } : {}).end(body);
      await p.fails(why);
      assert(p.wait() >= leastMs);
      await p.next(version);
    });
  }

  for (const [code, body] of [[410, "{}"], [200, event("ERROR", status(410, "old"))]] as const) {
    it(`replaces its cache when a ${code} response reports an expired resource version`, async () => {
      await using p = await pod();
      (await p.listed()).writeHead(code).end(body);
      (await p.next()).response.end(list(900, []));
      await p.next("900");
      assertEquals(await p.peers.discover(), []);
    });
  }

  it("loses no event when the server restarts in the middle of a line", async () => {
    await using p = await pod();
    (await p.listed()).write(`${event("ADDED", slice("b", 11, ["10.0.0.2"]))}{"type":"DEL`);
    await p.finds("10.0.0.1:1,10.0.0.2:1");
    await p.server.stop();
    await p.fails(/./);
    p.wait();
    await p.fails(/refused/i);
    await p.server.start();
    assert(p.wait() >= 1_600);
    (await p.next("11")).response.write(event("DELETED", slice("a", 12, [])));
    await p.finds("10.0.0.2:1");
  });

  it("times out an unresponsive watch", async () => {
    await using p = await pod();
    (await p.listed()).write(event("ADDED", slice("b", 11, ["10.0.0.2"])));
    await p.finds("10.0.0.1:1,10.0.0.2:1");
    await p.pass(35);
    await p.fails(/does not respond/);
    p.wait();
    await p.next("11");
  });

  it("ends an unused watch, and lists at the next query", async () => {
    await using p = await pod();
    const watch = await p.listed();
    let isOpen = true;
    watch.on("close", () => isOpen = false).write(event("DELETED", one));
    await p.finds("");
    assertEquals([p.wait(), p.hasTimer()], [10_000, false]);
    await until("the end of the watch", () => !isOpen);
    await p.listed();
  });

  it("uses a rotated token, and keeps it while the file is missing", async () => {
    await using p = await pod();
    (await p.listed()).writeHead(401).end(json(401, "Unauthorized"));
    await p.fails(/token/);
    writeFileSync(`${p.server.accountDir}/token`, "second");
    p.wait();
    const { authorization, response } = await p.next();
    rmSync(`${p.server.accountDir}/token`);
    response.end(list(20, [one]));
    const again = (await p.next("20")).authorization;
    assertEquals([authorization, again], ["Bearer second", "Bearer second"]);
  });

  it("names the remedy when listing is forbidden, and backs off", async () => {
    await using p = await pod();
    let count = 0;
    p.server.onRequest = ({ response }) => response.writeHead(403).end(json(403, `no ${++count}`));
    for (const _ of [1, 2]) await assertRejects(p.peers.discover, AggregateError, "(no 1): bind");
  });

  it("reports a missing account, and sends no token to an untrusted server", async () => {
    await using p = await pod();
    rmSync(`${p.server.accountDir}/ca.crt`);
    await assertRejects(p.peers.discover, AggregateError, "automountServiceAccountToken");
    copyFileSync(pem("faulty-ca"), `${p.server.accountDir}/ca.crt`);
    p.wait();
    await assertRejects(p.peers.discover, AggregateError, "certificate");
    assertEquals(p.server.received, []);
  });

  it("rejects names that would change the query", () => {
    const valid = { service: "shop", port: 1, apiServer: "127.0.0.1:1" };
    for (const wrong of [{ service: "a,b=c" }, { namespace: "../x" }, { port: 0 }]) {
      assertThrows(() => kubernetesPeers({ ...valid, ...wrong }), RangeError);
    }
    assertThrows(() => kubernetesPeers({ ...valid, apiServer: "api" }), TypeError, "host:port");
  });
});
