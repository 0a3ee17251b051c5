// @ts-nocheck: test code
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { SimProcess } from "../../memory/process.ts";
import { VirtualTime } from "../../memory/virtual_time.ts";
import { EtcdModel } from "../../../../sim/cluster/etcd_model.ts";
import { eventually, needsEtcd, sideBySide, startEtcd } from "./_harness.ts";
import { EtcdGateway, type EtcdGatewayOptions } from "./gateway.ts";
import { type KeyValue, KeyValueError } from "../../external/key_value.ts";

const never = () => new AbortController().signal;
const gateway = (endpoints: readonly string[], more: Partial<EtcdGatewayOptions> = {}) =>
  new EtcdGateway({ endpoints, timeoutMs: 20_000, ...more });
const read = (etcd: KeyValue, key = "/a/") => etcd.range({ key }, never());

async function failure(call: Promise<unknown>): Promise<string> {
  const { reason, message } = await assertRejects(() => call, KeyValueError);
  return `${reason}: ${message}`;
}

/** What the simulator takes for granted. */
async function contract(etcd: KeyValue, compact: () => unknown): Promise<void> {
  const [one, two] = [Uint8Array.of(1), Uint8Array.of(2, 255)];
  const key = "/a/é";
  const { revision: start } = await read(etcd);
  const first = {
    key,
    expected: undefined,
    value: one,
    changes: [["/a/b", one], ["/a0", one]],
  } as const;
  const second = { key, expected: one, value: two, changes: [["/a/b", undefined]] } as const;
  const done = [];
  for (const swap of [second, first, first, second, first]) {
    done.push(await etcd.swap(swap, never()));
  }
  assertEquals(done, [false, true, true, true, false]);
  const { revision, entries } = await read(etcd);
  assertEquals([revision - start, [...entries.keys()]], [2, [key]]);
  assertEquals([...entries.get(key)!], [...two]);
  const at = (revision: number) => etcd.range({ key: "/a/", revision }, never());
  assertEquals((await at(start + 1)).entries.size, 2);
  const events: string[] = [];
  const stop = new AbortController();
  const watch = (signal: AbortSignal) =>
    etcd.watch({
      key: "/a/",
      fromRevision: start + 1,
      changed: (now, changes) => {
        events.push(`${now - start}: ${changes.map(([key, value]) => `${key}=${value?.[0]}`)}`);
        if (now === revision) stop.abort(new Error("enough"));
      },
    }, signal);
  await assertRejects(() => watch(stop.signal), Error, "enough");
  assertEquals(events, ["1: /a/é=1,/a/b=1", "2: /a/é=2,/a/b=undefined"]);
  await compact();
  assertMatch(await failure(at(start + 1)), /^compacted/);
  assertMatch(await failure(watch(never())), /^compacted/);
  assertMatch(await failure(at(start + 3)), /^future/);
}

async function impostor(listener: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]() {
      server.closeAllConnections();
      server.close();
    },
  };
}

describe("the model of etcd", () => {
  it("reads, swaps and watches as a real one", async () => {
    const time = new VirtualTime();
    const model = new EtcdModel(time, () => 0);
    await time.during(contract(model.client("a", new SimProcess(time)), () => model.compact()));
  });
});

describe("EtcdGateway", needsEtcd(), () => {
  const it = sideBySide();

  it("reads, swaps and watches, past an endpoint that is no etcd", async () => {
    await using etcd = await startEtcd();
    using wrong = await impostor((_, response) => response.writeHead(404).end("no such page"));
    const notices: string[] = [];
    const own = gateway([wrong.url, ...etcd.endpoints], { notice: (text) => notices.push(text) });
    await contract(own, () => etcd.compact());
    assertEquals([notices.length, own.operations.get("txn")!.stats.count], [1, 5]);
    assertMatch(notices[0]!, /failed over to .* does not answer as etcd does/);
  });

  it("times out on missing and partial responses, and never mistakes them for an empty etcd", async () => {
    using silent = await impostor(() => {});
    using half = await impostor((_, response) => response.write('{"header":'));
    for (const { url } of [silent, half]) {
      assertMatch(
        await failure(read(gateway([url], { timeoutMs: 100 }))),
        /^away.*silent for 100 ms/,
      );
    }
    for (const body of ["{}", "null", "", "<html>\n</html>"]) {
      using other = await impostor((_, response) => response.end(body));
      await failure(read(gateway([other.url])));
    }
  });

  it("waits longer and longer for writes, though reads are fast", async () => {
    using stuck = await impostor(({ url }, response) => {
      if (url!.endsWith("range")) response.end('{"header":{}}');
    });
    const own = gateway([stuck.url], { timeoutMs: 50 });
    const swap = { key: "/a", expected: undefined, value: Uint8Array.of(1), changes: [] };
    for (const waited of [/for 5\d ms/, /for 10\d ms/, /for 20\d ms/, /for 40\d ms/]) {
      assertMatch(await failure(own.swap(swap, never())), waited);
      for (let reads = 0; reads < 4; reads++) await eventually(() => read(own));
    }
  });

  it("logs in again when an early etcd 3.4 finds the token's revision old", async () => {
    let logins = 0;
    using early = await impostor(({ url, headers }, response) => {
      if (url.endsWith("authenticate")) response.end(`{"header":{},"token":"${++logins}"}`);
      else if (url.endsWith("range") || headers.authorization === "2") {
        response.end('{"header":{},"succeeded":true}');
      } else response.writeHead(500).end('{"message":"auth: revision in header is old","code":2}');
    });
    const user = gateway([early.url], { username: "app", password: "secret" });
    await read(user);
    assert(await user.swap({ key: "/a", value: Uint8Array.of(1), changes: [] }, never()));
  });

  it("logs in, again when the token is gone, and says what is wrong with a user", async () => {
    await using etcd = await startEtcd({ flags: ["--bcrypt-cost=4"] });
    const as = (password: string) => gateway(etcd.endpoints, { username: "app", password });
    const user = as("sésame");
    await read(user); // before there are users
    await etcd.addUser("app:sésame", "/a/");
    await read(user);
    await etcd.ctl("--user=root:root", "auth", "disable");
    await etcd.ctl("auth", "enable");
    await read(user);
    assertEquals(user.operations.get("authenticate")!.stats.count, 3);
    assertMatch(await failure(read(user, "/b/")), /^refused.*grant the user's role/);
    assertMatch(await failure(read(gateway(etcd.endpoints))), /^refused.*wants a user/);
    const wrong = await failure(read(as("hunter2")));
    assertMatch(wrong, /^refused.*correct 'username' or 'password'/);
    assert(!wrong.includes("hunter2"));
  });

  it("speaks mutual TLS, checks the server, and takes new certificates", async () => {
    const path = (name: string) =>
      fileURLToPath(new URL(`../../../../tests/testdata/tls/${name}.pem`, import.meta.url));
    const pem = (name: string) => readFileSync(path(name), "utf8");
    await using etcd = await startEtcd({
      tls: { ca: path("ca"), cert: path("node"), key: path("node-key") },
    });
    const good = { ca: pem("ca"), cert: pem("node"), key: pem("node-key") };
    const by = (tls: EtcdGatewayOptions["tls"]) => gateway(etcd.endpoints, { tls });
    let now = { ...good, ca: pem("ca-old-cert") };
    const rotating = by({ certificates: () => now, serverName: "localhost" });
    assertMatch(await failure(read(rotating)), /^refused.*do not trust each other/);
    await read(by({ ...now, rejectUnauthorized: false }));
    now = good;
    await contract(rotating, () => etcd.compact());
    await read(by({ ...good, serverName: "127.0.0.1" }));
    for (const serverName of ["other.invalid", "127.0.0.9"]) {
      assertMatch(await failure(read(by({ ...good, serverName }))), /^refused.*trust/);
    }
    assertMatch(await failure(read(by({ ca: good.ca }))), /in 'tls'/);
    const plain = gateway([etcd.endpoints[0]!.replace("https", "http")]);
    assertMatch(await failure(read(plain)), /another scheme/);
  });
});
