/**
 * `deno task bench:object-delays`: what clients of objects wait for during moves, after a sleep, beside a slow client and in a storm of connections. Three processes with
 * directories, on the runtime that runs this; one of them is the gateway of all clients. Takes about 45 s, and needs 11,000 open files.
 */
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { loadavg, tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { range } from "../../cluster/services/objects/tests/_harness.ts";
import { rawRequest, TestSocket } from "../../cluster/services/objects/tests/_harness_servers.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess } from "../../tests/_harness_members.ts";
import { help } from "../../tasks/usage.ts";

help(import.meta.url);
const root = await mkdtemp(`${tmpdir()}/object-delays-`);
const ports = await freePorts(3);
const program = new URL("./member.ts", import.meta.url);
const members = ports.map((port) =>
  new MemberProcess(port, [root, ...ports.map(String)], undefined, program)
);
const [gateway, owner, third] = members as [MemberProcess, MemberProcess, MemberProcess];
const url = (path: string, at = gateway) =>
  `http://127.0.0.1:${Reflect.get(at.seen!, "port")}${path}`;

async function ask(path: string, at = gateway) {
  return await (await fetch(url(path, at))).json(); // a failure is no JSON, and ends the run
}

async function timed(act: () => Promise<unknown>): Promise<number> {
  const sinceMs = performance.now();
  await act();
  return performance.now() - sinceMs;
}

function series(count: number, measure: () => Promise<number>): Promise<number[]> {
  return Array.fromAsync(range(count), measure);
}

function report(what: string, samplesMs: readonly number[]): void {
  const sorted = samplesMs.toSorted((a, b) => a - b);
  const at = (share: number) => sorted[Math.floor(share * sorted.length)]!.toFixed(2);
  console.log(`| ${what} | ${sorted.length} | ${at(0.5)} | ${at(0.99)} |`);
}

/** Acts 1,000 times a second for 3 s, while the objects move away and back. */
async function duringMoves(act: (index: number) => Promise<unknown>): Promise<number[]> {
  const sinceMs = performance.now();
  const moves = [third, owner].map((to, at) =>
    sleep(1_000 * (at + 1)).then(() => ask("/take", to))
  );
  const samples = [];
  for (const index of range(3_000)) {
    if (performance.now() - sinceMs < index) await sleep(1);
    samples.push(timed(() => act(index)));
  }
  await Promise.all(moves);
  return await Promise.all(samples);
}

async function connected(key: string): Promise<TestSocket> {
  const line = new TestSocket(url(`/things/${key}`));
  await line.take(1);
  return line;
}

async function echo(line: TestSocket, data: string | Uint8Array<ArrayBuffer>): Promise<void> {
  line.socket.send(data);
  const [echoed] = await line.take(1);
  if (typeof data === "string" ? echoed !== data : !echoed) throw new Error(`echoed ${echoed}`);
}

async function streams(): Promise<void> {
  const events: number[] = [];
  const hangUps = await series(10, async () => {
    const socket = rawRequest(url("/things/s"), {}).resume();
    await once(socket, "data");
    await sleep(20);
    events.push(
      ...await series(
        30,
        () => timed(() => Promise.all([once(socket, "data"), ask("/things/s/emit", owner)])),
      ),
    );
    socket.destroy();
    return await timed(() => ask("/things/s/hungUp", owner));
  });
  report("a server-sent event, from the request that causes it", events);
  report("from hanging up until `request.signal` has aborted", hangUps);
}

async function slowClient(): Promise<void> {
  const samples: number[][] = [[], []];
  for (const round of range(10)) {
    const line = await connected(`slow${round}`);
    const other = rawRequest(url(`/things/slow${round}`));
    if (round % 2 === 0) other.resume();
    samples[round % 2]!.push(
      ...await series(500, () => timed(() => echo(line, new Uint8Array(16_384)))),
    );
    other.destroy();
    line.socket.close();
  }
  report("a broadcast of 16 KiB, beside a client that reads", samples[0]!);
  report("the same beside one that reads nothing", samples[1]!);
}

async function manySockets(): Promise<void> {
  await sleep(1_000);
  const lines = await Array.fromAsync(range(1_000), () => connected("many"));
  report(
    "an echo during two moves: 1,000 sockets, 1,000 a second",
    await duringMoves((at) => echo(lines[at % 1_000]!, `${at}`)),
  );
  report(
    "an echo that wakes an object with 1,000 sockets",
    await series(3, () => sleep(2_000).then(() => timed(() => echo(lines[0]!, "a")))),
  );
  for (const { socket } of lines) socket.close();
}

async function storm(): Promise<void> {
  await sleep(500);
  const before = await ask("/counts", owner);
  const sockets: ReturnType<typeof rawRequest>[] = [];
  let accepted = 0;
  const tookMs = await timed(() =>
    Promise.all(
      range(200).map(async (client) => {
        for (const _ of range(50)) {
          const socket = rawRequest(url(`/things/storm${client % 10}`)).resume();
          sockets.push(socket);
          if (String(await once(socket, "data")).startsWith("HTTP/1.1 101")) accepted++;
        }
      }),
    )
  );
  const { made, downs } = await ask("/counts", owner);
  console.log(
    `\n10,000 clients of 10 objects in ${tookMs.toFixed(0)} ms: ${accepted} accepted, ${
      made - before.made
    } objects started, ${downs} members down`,
  );
  for (const socket of sockets) socket.destroy();
}

async function block(): Promise<void> {
  const blocked = ask("/things/culprit/block", owner).catch(() => {});
  const tookMs = await timed(() =>
    gateway.until("it is down", ({ live }) => live.length === 2).then(() => ask("/things/0/write"))
  );
  await blocked;
  await gateway.until("it is back", ({ live }) => live.length === 3);
  console.log(
    `An object blocks for 10 s: another member writes after ${
      tookMs.toFixed(0)
    } ms; the member comes back; named in its log: ${/was blocked[^]*culprit/.test(owner.err)}`,
  );
}

try {
  await Promise.all(members.map((one) => one.until("three holders", ({ led }) => led === 3)));
  await ask("/take", owner);
  const write = (at: number) => ask(`/things/${at % 100}/write`);
  for (const _ of range(20)) await Promise.all(range(100).map(write));
  console.log("| what | samples | median ms | p99 ms |\n| - | - | - | - |");
  report("a write during two moves: 100 objects, 1,000 a second", await duringMoves(write));
  report("lateness of an alarm", await series(20, () => ask("/things/a/ring")));
  for (const measure of [streams, slowClient, manySockets, storm, block]) await measure();
  console.log(`Load: ${loadavg()[0]!.toFixed(1)}`);
} finally {
  await Promise.all(members.map((one) => one.end("SIGKILL")));
  await rm(root, { recursive: true, force: true });
}
