/**
 * `up`: a cluster on this machine to try things with. It listens on loopback, and keeps its state in memory.
 *
 * @module
 */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import process from "node:process";
import { counted } from "../../dashboard/core/words.ts";
import type { Status } from "../../dashboard/status.ts";
import { Failure, type Outcome } from "../failure.ts";
import { prepareFolder, savePorts, secretOf } from "../state_dir.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson, releaseInput, table } from "../terminal.ts";
import { spawnMember } from "./up_member.ts";

const NAMES = "abcdefghijklmnopqrstuvwxyz";
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const START_TIMEOUT_MS = 120_000;

/** Runs until a signal comes. */
export async function up(invocation: Invocation): Promise<Outcome> {
  const count = invocation.integer("members", 1, NAMES.length) ?? 3;
  const ports = await freePorts(invocation.integer("port", 0, 65_536 - count) ?? 7946, count);
  const secretAt = prepareFolder(invocation);
  const addrs = ports.map((port) => `127.0.0.1:${port}`);
  const members = new Members(addrs, secretOf(invocation));
  const remote = new Remote(invocation, addrs);
  const stop = () => remote.close();
  const stopped = once(remote.signal, "abort");
  const removePorts = savePorts(invocation, ports);
  for (const signal of SIGNALS) process.on(signal, stop);
  try {
    const running = members.start();
    await formed(remote, members, count);
    announce(running, secretAt, invocation.has("json"));
    members.onEnd = (name) => void restartOnEnter(members, name, remote.signal);
    await Promise.race([stopped, members.allEnded]);
    await settled();
    throw new Failure("failed", "all members have ended");
  } catch (error) {
    if (remote.signal.aborted) return "done";
    throw error;
  } finally {
    stop();
    await members.end();
    removePorts();
    releaseInput();
    for (const signal of SIGNALS) process.off(signal, stop);
  }
}

/** Ctrl-C reaches the members, too, and their exit may be observed before the signal. */
function settled(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 100));
}

/** The input is read only from now on: a shell stops a job in the background that reads its terminal. */
async function restartOnEnter(members: Members, name: string, signal: AbortSignal): Promise<void> {
  await settled();
  if (signal.aborted) return;
  note([`${name} has ended. Press Enter to start it again.`]);
  if (process.stdin.listenerCount("data") > 0) return;
  process.stdin.on("data", () => {
    if (signal.aborted) return;
    note(members.start().map(({ name, pid }) => `${name} starts again as process ${pid}.`));
  });
}

/** Waits until each member leads its share. */
async function formed(remote: Remote, members: Members, count: number): Promise<void> {
  const isFormed = ({ health, members, partitions }: Status) =>
    health.status === "healthy" && members.length === count &&
    members.every(({ leads }) => Math.abs(leads - partitions.length / count) < 1);
  const ended = new Promise<string>((resolve) => members.onEnd = resolve);
  const found = await Promise.race([remote.until(isFormed, START_TIMEOUT_MS), ended]);
  if (typeof found !== "string" && isFormed(found)) return;
  await settled();
  const why = typeof found === "string" ? `${found} has ended` : found.health.reasons.join("; ");
  throw new Failure("failed", `the members formed no cluster: ${why}`);
}

function announce(members: readonly Running[], secretAt: string, isJson: boolean): void {
  const { url } = members[0]!;
  if (isJson) return printJson({ url, secretAt, members });
  print([
    `${counted(members.length, "member is", "members are")} up. Open ${url}`,
    "",
    ...table(["MEMBER", "PROCESS", "PAGE"], members.map(({ name, pid, url }) => [name, pid, url])),
    "",
    printable(
      `The secret is in ${secretAt}. In another terminal, in this folder, try the commands`,
    ),
    `status, top and "where user:42", or watch the page after: kill -9 ${members.at(-1)!.pid}`,
    "Ctrl-C ends all members.",
  ]);
}

/** Ports from the first on, or any for 0. @throws {Failure} When one is taken. */
async function freePorts(first: number, count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  try {
    for (const [at, server] of servers.entries()) {
      const port = first && first + at;
      await once(server.listen(port, "127.0.0.1"), "listening").catch(({ code }) => {
        const why = code === "EADDRINUSE" ? "is in use" : `cannot be opened (${code})`;
        throw new Failure("failed", `port ${port} ${why}: give another --port, or 0 for free ones`);
      });
    }
    return servers.map((server) => (server.address() as AddressInfo).port);
  } finally {
    await Promise.all(
      servers.filter((one) => one.listening).map((one) => once(one.close(), "close")),
    );
  }
}

interface Running {
  readonly name: string;
  readonly pid: number;
  readonly url: string;
}

/** The processes. */
class Members {
  readonly #addrs: readonly string[];
  readonly #secret: string;
  readonly #children = new Map<string, ChildProcess>();
  readonly #allEnded = Promise.withResolvers<void>();
  onEnd: (name: string) => void = () => {};

  constructor(addrs: readonly string[], secret: string) {
    this.#addrs = addrs;
    this.#secret = secret;
  }

  get allEnded(): Promise<void> {
    return this.#allEnded.promise;
  }

  /** Starts those that do not run. */
  start(): readonly Running[] {
    return this.#addrs.flatMap((addr, at) => {
      const name = NAMES[at]!;
      if (this.#children.has(name)) return [];
      const child = spawnMember([name, addr, ...this.#addrs.slice(0, 3)], this.#secret);
      const ended = () => {
        this.#children.delete(name);
        if (this.#children.size === 0) this.#allEnded.resolve();
        this.onEnd(name);
      };
      this.#children.set(name, child.on("exit", ended).on("error", ended));
      return { name, pid: child.pid!, url: `http://${addr}/cluster` };
    });
  }

  /** Kills all members, since none remains to take a handoff. */
  async end(): Promise<void> {
    for (const child of this.#children.values()) child.kill("SIGKILL");
    if (this.#children.size > 0) await this.allEnded;
  }
}
