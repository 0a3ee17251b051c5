/**
 * Copies of a web server as real processes, with a temporary directory of their own.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { execSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { startCommand } from "../../../cli/_harness.ts";
import type { Program } from "../../../tests/support/program.ts";

/** What a server prints when it listens. */
export interface Server {
  readonly url: string;
  readonly addr: string;
  readonly pid: number;
}

/** What a server reports about its member. */
export interface Report {
  readonly config: Readonly<Record<string, unknown>>;
  readonly ready: boolean;
  readonly live: readonly string[];
  /** The address of each in-sync replica of each partition. */
  readonly holders: readonly string[];
}

/** The path of a program in `testdata/`. */
export function mainFile(name: string): string {
  return fileURLToPath(new URL(`./testdata/${name}_main.ts`, import.meta.url));
}

/** Gives an empty network namespace the interface `wlan0`. */
export function joinWifi(): void {
  assertEquals(Object.keys(networkInterfaces()).filter((name) => name !== "lo"), []);
  execSync("ip link add wlan0 up type veth peer name air && ip link set air up");
  execSync("ip addr add 192.168.1.5/24 dev wlan0");
}

/** Polls until a function returns a truthy value. @throws {Error} After a minute. */
export async function eventually<T>(read: () => T | Promise<T>): Promise<NonNullable<T>> {
  for (const untilMs = Date.now() + 60_000; Date.now() < untilMs; await sleep(50)) {
    const found = await read();
    if (found) return found;
  }
  throw new Error(`Timed out: ${read}`);
}

/** Fetches a server's report. */
export async function report({ url }: Server): Promise<Report> {
  return await (await fetch(url)).json() as Report;
}

/** Waits until each server is ready, and sees exactly the given ones as live. */
export async function formed(...servers: readonly Server[]): Promise<void> {
  const addrs = servers.map(({ addr }) => addr).sort().join();
  for (const server of servers) {
    await eventually(async () => {
      const { ready, live } = await report(server);
      return ready && live.toSorted().join() === addrs;
    });
  }
}

/** The servers that a process and its workers have announced. */
export function serversOf({ out }: Program): readonly Server[] {
  return (out.match(/^{"url".*}$/gm) ?? []).map((line) => JSON.parse(line));
}

/** Starts processes, and kills them when it is disposed. */
export class Machine {
  readonly tmp: string = mkdtempSync(`${tmpdir()}/m-`);
  readonly #all: Program[] = [];

  /** Starts a program without waiting for it. */
  spawn(
    env: Readonly<Record<string, string>> = {},
    file = mainFile("server"),
    cwd = ".",
    permissions: readonly string[] = ["-A"],
  ): Program {
    const flags = "Deno" in globalThis ? ["run", ...permissions, "--quiet", "--no-check"] : [];
    const place = { cwd, env: { TMPDIR: this.tmp, ...env } };
    const started = startCommand([], place, [process.execPath, ...flags, file]);
    this.#all.push(started);
    return started;
  }

  /** Starts a server, and waits until it listens. */
  async start(...args: Parameters<Machine["spawn"]>): Promise<Server & { process: Program }> {
    const started = this.spawn(...args);
    await started.writes("out", '"url"');
    return { ...await eventually(() => serversOf(started)[0]), process: started };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const started of this.#all) {
      if (!started.running) continue;
      for (const [, pid] of started.out.matchAll(/"pid":(\d+)/g)) {
        try {
          process.kill(Number(pid), "SIGKILL");
        } catch {
          // That worker has ended already.
        }
      }
      started.signal("SIGKILL");
    }
    await Promise.all(this.#all.map(({ ended }) => ended));
    rmSync(this.tmp, { recursive: true, force: true });
  }
}
