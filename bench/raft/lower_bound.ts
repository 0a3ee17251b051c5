// deno-lint-ignore-file no-console
/**
 * A lower bound for the latency of one caller in a group of three, without Raft. A process sends a
 * record to two others, all three write and `fdatasync` it, and the next record follows the local
 * sync and one response.
 *
 * `node bench/raft/lower_bound.ts [--over tcp|transport] [--no-sync] [--seconds 3] [--warmup 1]`, and the same with `bun` and `deno run -A`.
 *
 * @module
 */
import { spawn } from "node:child_process";
import * as fs from "node:fs";
import * as net from "node:net";
import { tmpdir } from "node:os";
import process from "node:process";
import { setImmediate } from "node:timers";
import { parseArgs } from "node:util";
import { http2, listen } from "../../transport/mod.ts";
import type { Conn } from "../../transport/transport.ts";
import { help, parseOrExit } from "../../tasks/usage.ts";

const RECORD_BYTES = 300;
const ANSWER_BYTES = 60;
const LOG_BYTES = 16 * 1024 * 1024;
/** As in `FileLogStore`, the write waits until earlier messages have been sent. */
const TURNS_TO_SEND = "Deno" in globalThis ? 3 : 1;

/** A connection to another process. */
interface Link {
  readonly send: (bytes: Uint8Array) => void;
  /** Called with the number of bytes received. */
  onData: (bytes: number) => void;
}

help(import.meta.url);
const text = { type: "string" } as const;
const { values } = parseOrExit("measure", () =>
  parseArgs({
    options: {
      over: { ...text, default: "tcp" },
      "no-sync": { type: "boolean", default: false },
      seconds: { ...text, default: "3" },
      warmup: { ...text, default: "1" },
      follow: text,
    },
  }));

/** Appends records to a preallocated file. */
function recorder(): () => void {
  const directory = fs.mkdtempSync(`${tmpdir()}/raft-bound-`);
  const fd = fs.openSync(`${directory}/log`, "w+");
  fs.writeSync(fd, new Uint8Array(LOG_BYTES));
  fs.fsyncSync(fd);
  process.on("exit", () => fs.rmSync(directory, { recursive: true }));
  const record = new Uint8Array(RECORD_BYTES).fill(1);
  let at = 0;
  return () => {
    fs.writeSync(fd, record, 0, RECORD_BYTES, at);
    if (!values["no-sync"]) fs.fdatasyncSync(fd);
    at = at + 2 * RECORD_BYTES > LOG_BYTES ? 0 : at + RECORD_BYTES;
  };
}

/** Both ways over one socket. */
function overSocket(socket: net.Socket): Link {
  socket.setNoDelay(true);
  const link: Link = { send: (bytes) => void socket.write(bytes), onData: () => {} };
  socket.on("data", ({ length }) => link.onData(length));
  socket.on("error", () => {});
  socket.on("close", () => link.onData(0));
  return link;
}

/** A stream each way, as members of a group have them. */
function overStreams(incoming: Conn, outgoing: Conn): Link {
  const link: Link = {
    send: (bytes) => void outgoing.write(bytes).catch(() => {}),
    onData: () => {},
  };
  const read = async () => {
    for (;;) {
      const chunk = await incoming.read().catch(() => undefined);
      link.onData(chunk?.length ?? 0);
      if (chunk === undefined) return;
    }
  };
  void read();
  return link;
}

/** Listens, and reports each connection. @returns The local address. */
async function accept(joined: (link: Link) => void): Promise<string> {
  if (values.over === "tcp") {
    const server = net.createServer((socket) => joined(overSocket(socket)));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    return `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  }
  const transport = http2();
  transport.serve({
    packet: () => {},
    connection: async (conn) => {
      const address = new TextDecoder().decode(await conn.read());
      joined(overStreams(conn, await transport.dial(address)));
    },
  });
  return (await listen({ fetch: transport.fetch })).addr;
}

/** Dials a process that has called {@link accept}. */
async function join(address: string): Promise<Link> {
  if (values.over === "tcp") {
    return overSocket(net.connect(Number(address.split(":")[1]), "127.0.0.1"));
  }
  const transport = http2();
  const back = Promise.withResolvers<Conn>();
  transport.serve({ packet: () => {}, connection: (conn) => back.resolve(conn) });
  const { addr } = await listen({ fetch: transport.fetch });
  const outgoing = await transport.dial(address);
  await outgoing.write(new TextEncoder().encode(addr));
  return overStreams(await back.promise, outgoing);
}

/** Answers every record once it is written, until the other end is gone. */
async function follow(address: string): Promise<void> {
  const record = recorder();
  const link = await join(address);
  const answer = new Uint8Array(ANSWER_BYTES);
  let bytes = 0;
  link.onData = (more) => {
    if (more === 0) process.exit(0);
    for (bytes += more; bytes >= RECORD_BYTES; bytes -= RECORD_BYTES) {
      record();
      link.send(answer);
    }
  };
}

/** Sends records, one after the other, and prints how long they took. */
function lead(links: readonly Link[]): void {
  const record = recorder();
  const bytes = new Uint8Array(RECORD_BYTES);
  const answered = links.map(() => 0);
  const took: number[] = [];
  const from = performance.now() + Number(values.warmup) * 1_000;
  const until = from + Number(values.seconds) * 1_000;
  let sent = 0, began = 0, written = false;
  const next = () => {
    sent++;
    began = performance.now();
    written = false;
    for (const link of links) link.send(bytes);
    let turns = TURNS_TO_SEND;
    const write = () => {
      if (--turns > 0) return void setImmediate(write);
      record();
      written = true;
      look();
    };
    setImmediate(write);
  };
  const look = () => {
    if (!written || answered.every((count) => count < sent * ANSWER_BYTES)) return;
    const now = performance.now();
    if (began >= from) took.push(now - began);
    if (now < until) return next();
    took.sort((a, b) => a - b);
    const [half, most] = [0.5, 0.99].map((part) =>
      took[Math.floor(took.length * part)]!.toFixed(2)
    );
    console.log(
      `${(took.length / Number(values.seconds)).toFixed(0)} a second, ${half} ms (p99 ${most} ms)`,
    );
    process.exit(0);
  };
  links.forEach((link, i) =>
    link.onData = (more) => {
      answered[i]! += more;
      look();
    }
  );
  next();
}

if (values.follow !== undefined) await follow(values.follow);
else {
  const links: Link[] = [];
  const address = await accept((link) => {
    if (links.push(link) === 2) setTimeout(lead, 500, links);
  });
  const run = "Deno" in globalThis ? ["run", "-A"] : process.execArgv;
  for (let i = 0; i < 2; i++) {
    const options = [...process.argv.slice(2), "--follow", address];
    spawn(process.execPath, [...run, process.argv[1]!, ...options], { stdio: "inherit" });
  }
}
