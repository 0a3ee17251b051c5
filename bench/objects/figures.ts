/**
 * The cost and latency of objects, compared with their targets.
 *
 * @module
 */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { Fleet } from "./fleet.ts";
import { closedLoop, http, type Timing } from "./load.ts";
import type { Moves } from "./member.ts";
import { head, MIB, row, type Run, sum, timed } from "./table.ts";
import type { Usage } from "../../tests/support/remote.ts";
import { Program } from "../../tests/support/program.ts";

const GIB = 1024 * MIB;

/** A request that is routed, beside one sent to the owner. */
export async function routing({ runtime, forMs }: Run): Promise<void> {
  await using fleet = await Fleet.start({ runtime });
  const key = await fleet.servers[0]!.call<string>("ownKey");
  head("", "median, ms", "p99, ms");
  const ways = [["without objects", 0, "plain"], ["at the owner", 0, "counter"], [
    "routed",
    1,
    "counter",
  ]] as const;
  for (const [name, at, kind] of ways) {
    const ask = () => http("GET", fleet.ports[at]!, `/${kind}/${key}`);
    await closedLoop(8, forMs, ask);
    const { p50Ms, p99Ms } = await closedLoop(1, forMs, ask);
    row(`request ${name}`, p50Ms, p99Ms);
  }
  for (const [at, name] of ["local call", "routed call"].entries()) {
    const { p50Ms, p99Ms } = await fleet.servers[at]!.call<Timing>("load", "limit", 1, 1_000, key);
    row(name, p50Ms, p99Ms);
  }
}

/** Streams a gibibyte each way through a gateway, and samples its memory. */
export async function streams({ runtime }: Run): Promise<void> {
  await using fleet = await Fleet.start({ runtime, size: 2 });
  const [owner, gateway] = fleet.servers as [Program, Program];
  const key = await owner.call<string>("ownKey");
  const url = `http://127.0.0.1:${fleet.ports[1]}/pipe/${key}`;
  const samples: (readonly [live: number, rss: number])[] = [];
  const look = async () =>
    samples.push([
      await gateway.call<number>("liveBytes"),
      (await gateway.call<Usage>("usage")).rssBytes,
    ]);
  const up = async (bytes: number) => {
    const sending = request(url, { method: "POST", agent: false });
    const answered = once(sending, "response");
    for (let sent = 0; sent < bytes; sent += MIB) {
      if (!sending.write(new Uint8Array(MIB))) await once(sending, "drain");
      if (sent % (128 * MIB) === 64 * MIB) await look();
    }
    sending.end();
    if (await text((await answered)[0]) !== `${bytes}`) throw new Error("bytes were lost");
  };
  const get = async (bytes: number): Promise<IncomingMessage> =>
    (await once(request(`${url}?${bytes}`, { agent: false }).end(), "response"))[0];
  const down = async (bytes: number) => {
    let got = 0;
    for await (const { length } of await get(bytes)) {
      if ((got += length) % (128 * MIB) < length) await look();
    }
    if (got !== bytes) throw new Error("bytes were lost");
  };
  await up(32 * MIB);
  await down(32 * MIB);
  head("", "MiB a second", "more in use at the gateway, MiB", "more resident, MiB");
  for (const [name, carry] of Object.entries({ up, down })) {
    samples.length = 0;
    await look();
    const tookMs = await timed(() => carry(GIB));
    const more = (at: 0 | 1) =>
      (Math.max(...samples.map((one) => one[at])) - samples[0]![at]) / MIB;
    row(`1 GiB ${name}`, 1_024_000 / tookMs, more(0), more(1));
  }
  const unread = await get(GIB);
  head("the reader has stopped for", "written, MiB");
  for (const seconds of [5, 10]) {
    await delay(5_000);
    row(`${seconds} s`, await owner.call<number>("written", key) / MIB);
  }
  unread.destroy();
}

/** Bytes that something adds to all servers together. */
async function added(fleet: Fleet, act: () => Promise<unknown>): Promise<readonly number[]> {
  const look = async () => [
    sum(await fleet.all<number>("liveBytes")),
    sum((await fleet.usages()).map(({ rssBytes }) => rssBytes)),
  ];
  const before = await look();
  await act();
  return (await look()).map((bytes, i) => bytes - before[i]!);
}

/** 10,000 sockets on a member that is their gateway and their owner. */
export async function sockets(run: Run): Promise<void> {
  head("10,000 sockets", "in use, KiB each", "resident, KiB each");
  for (const [name, file] of [["objects", "member"], ["`ws` alone", "bare_sockets"]] as const) {
    const module = new URL(`./${file}.ts`, import.meta.url);
    await using fleet = await Fleet.start({ runtime: run.runtime, size: 1, module });
    await using clients = Program.of(new URL("./clients.ts", import.meta.url), run);
    const bytes = await added(
      fleet,
      () => clients.call("connect", "room", [fleet.ports[0]], 100, 100),
    );
    row(name, ...bytes.map((all) => all / 10_000 / 1_024));
  }
}

/** The activation rate and memory of objects. */
export async function idle({ runtime }: Run): Promise<void> {
  await using fleet = await Fleet.start({ runtime });
  head("", "starts a second", "in use, MB", "resident, MB");
  const start = async (name: string, operation: string, each: number) => {
    let tookMs = 0;
    const bytes = await added(
      fleet,
      async () => tookMs = await timed(() => fleet.all("each", operation, each)),
    );
    row(name, 3 * each / tookMs * 1_000, ...bytes.map((all) => all / 1e6));
  };
  await start("100,000 objects", "limit", 33_334);
  await fleet.all("each", "write", 7_000);
  await Promise.all(fleet.servers.map((server) => server.end()));
  for (const at of fleet.servers.keys()) fleet.launch(at);
  await fleet.all("settled", 3);
  await start("21,000 with stored data, after a restart", "read", 7_000);
}

/** From 3 members to 10 and back, with 256 partitions and 10,000 live objects that have data. */
export async function scaling({ runtime }: Run): Promise<void> {
  await using fleet = await Fleet.start({ runtime, partitions: 256 });
  const stay = [...fleet.servers];
  const touch = (operation: string) =>
    Promise.all(stay.map((one) => one.call("each", operation, 3_334)));
  head("", "took, s", "partitions with a new owner", "moves", "a second", "minimum live replicas");
  const change = async (name: string, act: () => Promise<unknown>) => {
    await stay[0]!.call("moves");
    const tookMs = await timed(act);
    const { leaders, leastHolders } = await stay[0]!.call<Moves>("moves");
    const perSecond = leaders.length / (leaders.at(-1)![1] - leaders[0]![1]) * 1_000;
    row(name, tookMs / 1_000, new Map(leaders).size, leaders.length, perSecond, leastHolders);
    await touch("read");
  };
  await touch("write");
  await change("3 to 10", async () => {
    for (let at = 3; at < 10; at++) fleet.launch(at);
    await fleet.all("settled", 10);
  });
  await change(
    "10 to 3 by SIGTERM",
    () => Promise.all(fleet.servers.slice(3).map((one) => one.end("SIGTERM"))),
  );
}

/**
 * The time from an owner's exit to the next write of its key. Each member exits once, including the
 * controller.
 */
export async function failover({ runtime }: Run): Promise<void> {
  head("`leaseMs`", "first kill, ms", "second", "third");
  for (const leaseMs of [2_500, 500]) {
    await using fleet = await Fleet.start({ runtime, leaseMs });
    const tookMs: number[] = [];
    for (const at of fleet.servers.keys()) {
      const key = await fleet.servers[at]!.call<string>("ownKey");
      const ask = (method: string) => http(method, fleet.ports[(at + 1) % 3]!, `/counter/${key}`);
      await ask("POST");
      tookMs.push(
        await timed(async () => {
          await fleet.servers[at]!.end();
          await ask("GET");
          await ask("POST");
        }),
      );
      fleet.launch(at);
      await fleet.all("settled", 3);
    }
    row(leaseMs, ...tookMs);
  }
}
