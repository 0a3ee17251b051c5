/** Three members, one on each runtime, behind a real proxy. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { runtime, RUNTIMES } from "../../tasks/runtimes.ts";
import { freePorts } from "../_free_ports.ts";
import { eventually, Program } from "../support/program.ts";
import type { MemberSettings } from "./member.ts";
import { post, type PROXIES, type RealProxy, startProxy } from "./real_proxy.ts";
import { Wiretap } from "./wiretap.ts";

const VALUE = "card 4111-1111-1111";
const CALLERS = 4;
/** Some requests call the member again after this time, and so span its shutdown. */
const SLOW_MS = 3_000;
/** For the proxy to apply a change, and for the member to accept what was already sent. */
const DEREGISTRATION_MS = 1_000;
/** The response of the upload route to an unknown connection, which no proxy makes up. */
const REACHED = 410;
const SPELLINGS = [
  "/api/v1/ckit/",
  "/api\\v1/ckit/",
  "/api/v1\\ckit\\",
  "/api/v1/%63kit/",
  "/api/v1%2fckit%2f",
  "/api%5cv1/%63kit/",
  "//api/v1/ckit/",
  "/x/../api/v1/ckit/",
  "/x\\..\\api/v1/ckit/",
  "/api/v1/ckit/x%2f..%2f../../",
  "/%/../api/v1/ckit/",
  "/%/../api/v1/%63kit/",
  "/api/v1/%2563kit/",
  "/api/v1/c\tkit/",
  "/api/v1/c%09kit/",
  "/API/V1/CKIT/",
  "http://127.0.0.1/api/v1/ckit/",
].map((prefix) => `${prefix}transport/h1/upload`);

/** With `secret: false` it is the control, in which the wiretap and the stranger must succeed. */
export async function checkDeployment(
  kind: MemberSettings["kind"],
  proxyName: typeof PROXIES[number],
  secret: string | false,
): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const dir = stack.adopt(
    mkdtempSync(`${tmpdir()}/ck-security-`),
    (dir) => rmSync(dir, { recursive: true }),
  );
  const ports = await freePorts(7), tapPorts = ports.slice(4);
  const addrs = [...tapPorts, ports[3]].map((port) => `127.0.0.1:${port}`);
  const taps = tapPorts.map((port, at) => stack.use(new Wiretap(port, ports[at]!, VALUE)));
  const spawn = async (at: number, more: Partial<MemberSettings> = {}) => {
    const program = stack.use(
      Program.of(new URL("./member.ts", import.meta.url), {
        runtime: await runtime(RUNTIMES[at % 3]!),
      }),
    );
    await program.call(
      "listen",
      {
        kind,
        port: ports[at]!,
        addr: addrs[at]!,
        seeds: addrs.slice(0, 3),
        secret,
        value: VALUE,
        dir: `${dir}/${at}`,
        ...more,
      } satisfies MemberSettings,
    );
    return program;
  };
  const members = await Promise.all([1, 2].map((at) => spawn(at)));
  await Promise.all(members.map((member) => member.call("start")));
  assertEquals((await post(ports[1]!, "/work")).status, 200);

  // A connection is several requests, so a stranger has a chance only at a proxy with one server.
  const via: string[] = [];
  for (const port of ports.slice(1, 3)) {
    via.push(
      `127.0.0.1:${
        stack.use(await startProxy(proxyName, [port], mkdtempSync(`${dir}/proxy`))).open
      }`,
    );
  }
  for (
    const guess of secret ? [false, "another secret of some length"] as const : [false] as const
  ) {
    await using stranger = await spawn(3, { secret: guess, via });
    const isAdmitted = await stranger.call("start").then(() => true, () => false);
    assertEquals(isAdmitted, secret === false, "whether the stranger was admitted");
  }
  if (secret === false) {
    await eventually("the wiretap sees the value", () => taps.some((tap) => tap.hasSeenText));
    return "a stranger was admitted, and the value was readable";
  }
  assertMatch(members.map(({ err }) => err).join(), /refused a stream without/);
  members.unshift(await spawn(0));
  await members[0]!.call("start");
  const proxy = stack.use(await startProxy(proxyName, ports.slice(0, 3), dir));
  await checkRules(proxy);
  const requests = await rollOut(proxy, members, spawn);
  assert(taps.every((tap) => tap.bytes > 0 && !tap.hasSeenText), "the value was on the wire");
  return `${requests} requests, ${taps.reduce((sum, { bytes }) => sum + bytes, 0)} bytes tapped`;
}

async function checkRules({ open, guarded }: RealProxy): Promise<void> {
  assertEquals((await post(open, SPELLINGS[0]!)).status, REACHED);
  for (const port of guarded) {
    assertEquals((await post(port, "/work")).status, 200);
    for (const path of SPELLINGS) {
      for (const _ of RUNTIMES) {
        assert((await post(port, path)).status !== REACHED, `${path} passes the rules`);
      }
    }
  }
}

/** Takes each member out of the proxy and restarts it under load, and returns the number of requests. */
async function rollOut(
  proxy: RealProxy,
  members: readonly Program[],
  spawn: (at: number) => Promise<Program>,
): Promise<number> {
  const responses: Awaited<ReturnType<typeof post>>[] = [];
  const all = [...members];
  let isDone = false;
  const send = async (path: string) =>
    responses.push(
      await post(proxy.open, path).catch((error) => ({ status: 0, body: `${error}` })),
    );
  const callers = Array.from({ length: CALLERS }, async () => {
    for (; !isDone; await delay(20)) await send("/work");
  });
  const serves = ({ pid }: Program) =>
    eventually(
      "the proxy uses a member",
      () => responses.some(({ body }) => body.includes(`${pid}`)),
    );
  try {
    for (const [at, old] of members.entries()) {
      await serves(old);
      const slow = Array.from({ length: 30 }, () => send(`/work?ms=${SLOW_MS}`));
      await post(proxy.guarded[0]!, "/ckit/"); // the proxy has read those by then
      await proxy.exclude(at);
      await delay(DEREGISTRATION_MS);
      await old.end("SIGTERM", 60_000);
      assertEquals(old.code, 0, `${RUNTIMES[at]} did not shut down: ${old.output}`);
      assertMatch(old.out, /^[1-9]\d* running requests/m);
      await Promise.all(slow);
      const next = await spawn(at);
      all.push(next);
      await next.call("start");
      await proxy.exclude(undefined);
      await serves(next);
    }
  } finally {
    isDone = true;
    await Promise.all(callers);
  }
  const failed = responses.filter(({ status }) => status !== 200).map(({ status }) => status);
  assert(
    failed.length === 0,
    `requests failed with ${failed}:\n${all.map(({ err }) => err.slice(-1_000)).join("\n")}`,
  );
  return responses.length;
}
