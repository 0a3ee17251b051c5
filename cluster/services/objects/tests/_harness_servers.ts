// @ts-nocheck: test code
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { connect, type Socket } from "node:net";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { HANDSHAKE } from "../../../../sim/objects/client.ts";
import { freePorts } from "../../../../tests/_free_ports.ts";
import { MemberProcess } from "../../../../tests/_harness_members.ts";

const FLAGS = { deno: ["run", "-A", "--no-check"], bun: [], node: [] };
const OLDEST = { deno: 2, bun: 1.5, node: 26 };
const HERE = "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node";

type Runtime = keyof typeof FLAGS;

/** A runtime that is new enough: this one, one on the path, or one that `deno task test` has installed. */
function find(name: Runtime): string | undefined {
  if (name === HERE) return process.execPath;
  const folder = fileURLToPath(new URL("../../../../.runtimes/node_modules/", import.meta.url));
  const installed = [folder, `${folder}@oven/`].filter((one) => existsSync(one))
    .flatMap((one) => readdirSync(one).map((entry) => `${one}${entry}/bin/${name}`));
  return [name, ...installed.filter((one) => existsSync(one))].find((command) =>
    Number(/\d+\.\d+/.exec(`${spawnSync(command, ["--version"]).stdout}`)) >= OLDEST[name]
  );
}

/** A member that is a process. */
export class Server extends MemberProcess {
  readonly runtime: Runtime;

  /** Where a runtime is missing, the one of the test takes its place. */
  constructor(runtime: Runtime, port: number, all: readonly number[]) {
    const found = find(runtime);
    const used = found === undefined ? HERE : runtime;
    const program = new URL("./testdata/member_main.ts", import.meta.url);
    super(port, all.map(String), [found ?? process.execPath, ...FLAGS[used]], program);
    this.runtime = used;
  }

  /** By the kind of server. */
  get ports(): Readonly<Record<string, number>> {
    return (this.seen as unknown as Pick<Server, "ports">).ports;
  }

  get url(): string {
    return `http://127.0.0.1:${this.ports.listen}`;
  }

  async json(path: string): Promise<unknown> {
    const response = await fetch(this.url + path, { signal: AbortSignal.timeout(30_000) });
    if (!response.ok) throw new Error(`${path}: ${await response.text()} ${this.err}`);
    return await response.json();
  }

  /** Waits until all three members are live and all partitions fully replicated. */
  whole(): Promise<void> {
    return this.until("a whole cluster", ({ live, led }) => live.length === 3 && led === 3);
  }
}

/** One member on each runtime. */
export async function startServers(): Promise<readonly Server[]> {
  const ports = await freePorts(3);
  return (["deno", "bun", "node"] as const).map((name, at) => new Server(name, ports[at]!, ports));
}

/** A real WebSocket, whose messages and end can be waited for. */
export class TestSocket {
  readonly socket: WebSocket;
  readonly closed: Promise<readonly [code: number, reason: string]>;
  readonly #received: unknown[] = [];
  #wake = () => {};

  constructor(url: string, protocols: string[] = []) {
    const socket = this.socket = new WebSocket(url.replace("http", "ws"), protocols);
    socket.binaryType = "arraybuffer";
    socket.onerror = () => {};
    socket.onmessage = ({ data }) => {
      this.#received.push(typeof data === "string" ? data : new Uint8Array(data));
      this.#wake();
    };
    this.closed = new Promise((resolve) => {
      socket.onclose = ({ code, reason }) => {
        resolve([code, reason]);
        this.#wake();
      };
    });
  }

  /** The next messages; fewer if it closes. */
  async take(count: number): Promise<readonly unknown[]> {
    while (this.#received.length < count && this.socket.readyState !== WebSocket.CLOSED) {
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    return this.#received.splice(0, count);
  }
}

/** Sends a GET on a connection of its own, and reads nothing. */
export function rawRequest(
  url: string,
  headers: Readonly<Record<string, string>> = HANDSHAKE,
): Socket {
  const { host, port, pathname, search } = new URL(url);
  const socket = connect(Number(port), "127.0.0.1").on("error", () => {}).pause();
  const lines = Object.entries({ host, ...headers }).map((header) => `${header.join(": ")}\r\n`);
  socket.write(`GET ${pathname}${search} HTTP/1.1\r\n${lines.join("")}\r\n`);
  return socket;
}

/** Reads until a string has arrived, disconnects, and returns all that it read. @throws {Error} When it does not come. */
export async function readUntil(socket: Socket, wanted: string): Promise<string> {
  let text = "";
  socket.setTimeout(30_000, () => socket.destroy(new Error(`no ${wanted} in ${text}`)));
  for await (const chunk of socket) if ((text += chunk).includes(wanted)) return text;
  throw new Error(`no ${wanted} in ${text}`);
}
