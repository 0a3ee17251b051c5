/**
 * `up`: a cluster on this machine to try things with. Its members listen on loopback.
 *
 * @module
 */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { resolve } from "node:path";
import process from "node:process";
import { counted } from "../../dashboard/core/words.ts";
import type { Status } from "../../dashboard/status.ts";
import { Failure, type Outcome } from "../failure.ts";
import { dataDirOf, prepareFolder, savePorts } from "../state_dir.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { note, print, printable, printJson, releaseInput, table } from "../terminal.ts";
import { Members, NAMES, type Running, type UserProgram } from "./up_processes.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
const KILL = process.platform === "win32" ? "taskkill -f -pid" : "kill -9";
const START_TIMEOUT_MS = 120_000;
/** Where the search for free values of `PORT` begins and ends. */
const APP_PORTS = [3000, 3100] as const;

interface RequestedProgram extends Omit<UserProgram, "ports"> {
  /** The value of `--app-port`. */
  readonly first: number | undefined;
}

interface ReservedPorts {
  readonly ports: readonly number[];
  release(): Promise<void>;
}

/** Runs until a signal comes. */
export async function up(invocation: Invocation): Promise<Outcome> {
  const count = invocation.integer("members", 1, NAMES.length) ?? 3;
  const first = invocation.integer("port", 0, 65_536 - count) ?? 7946;
  const requested = requestedProgram(invocation, count);
  // The members' ports stay open during the search for `PORT`, which could otherwise find them.
  const reserved = await reservePorts(first, count, "port");
  const program = await withPorts(requested, count).finally(reserved.release);
  const { ports } = reserved;
  const { secret, at: secretAt } = prepareFolder(invocation);
  const addrs = ports.map((port) => `127.0.0.1:${port}`);
  const dataDir = dataDirOf(invocation, count);
  const earlierData = dataDir !== false && existsSync(dataDir) ? dataDir : undefined;
  const members = new Members(addrs, secret, program, dataDir);
  const remote = new Remote(invocation, addrs);
  const stop = () => remote.close();
  const stopped = once(remote.signal, "abort");
  const removePorts = savePorts(invocation, ports);
  for (const signal of SIGNALS) process.on(signal, stop);
  try {
    const running = members.start();
    await formed(remote, members, { count, isEven: program === undefined, earlierData });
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

function requestedProgram(invocation: Invocation, count: number): RequestedProgram | undefined {
  const [, file, ...args] = invocation.words;
  const first = invocation.integer("app-port", 0, 65_536 - count);
  if (file === undefined) {
    if (first === undefined) return undefined;
    throw new Failure("usage", "--app-port needs a program: up FILE");
  }
  if (!existsSync(file)) throw new Failure("usage", `there is no file ${file}`);
  return { words: [resolve(file), ...args], isJson: invocation.has("json"), first };
}

async function withPorts(
  requested: RequestedProgram | undefined,
  count: number,
): Promise<UserProgram | undefined> {
  if (requested === undefined) return undefined;
  const { first, ...program } = requested;
  for (let port = first ?? APP_PORTS[0];; port++) {
    try {
      const { ports, release } = await reservePorts(port, count, "app-port");
      await release();
      return { ...program, ports };
    } catch (error) {
      if (first !== undefined || port >= APP_PORTS[1]) throw error;
    }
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

/** Waits until all members are healthy and, if their weights are even, each leads its share. */
async function formed(
  remote: Remote,
  members: Members,
  { count, isEven, earlierData }: {
    readonly count: number;
    readonly isEven: boolean;
    readonly earlierData: string | undefined;
  },
): Promise<void> {
  const isFormed = ({ health, members, partitions }: Status) =>
    health.status === "healthy" && members.length === count &&
    members.every(({ leads }) => !isEven || Math.abs(leads - partitions.length / count) < 1);
  const ended = new Promise<string>((resolve) => members.onEnd = resolve);
  const found = await Promise.race([remote.until(isFormed, START_TIMEOUT_MS), ended]);
  if (typeof found !== "string" && isFormed(found)) return;
  await settled();
  const why = typeof found === "string" ? `${found} has ended` : found.health.reasons.join("; ");
  const remedy = earlierData === undefined
    ? ""
    : `. If their settings have changed since the last run, move its data in ${earlierData} away`;
  throw new Failure("failed", `the members formed no cluster: ${why}${remedy}`);
}

function announce(members: readonly Running[], secretAt: string, isJson: boolean): void {
  const { url, port } = members[0]!;
  if (isJson) return printJson({ url, secretAt, members });
  print([
    `${counted(members.length, "member is", "members are")} up. Open ${url}`,
    "",
    ...table(
      ["MEMBER", "PROCESS", ...port ? ["PORT"] : [], "DASHBOARD"],
      members.map(({ name, pid, port, url }) => [name, pid, ...port ? [String(port)] : [], url]),
    ),
    "",
    printable(
      `The secret is in ${secretAt}. In another terminal, in this folder, try the commands`,
    ),
    `status, top and "where user:42", or watch the page after: ${KILL} ${members.at(-1)!.pid}`,
    "Ctrl-C ends all members.",
  ]);
}

/** Opens the ports from the first on, or any for 0. @throws {Failure} When one is taken. */
async function reservePorts(first: number, count: number, option: string): Promise<ReservedPorts> {
  const servers = Array.from({ length: count }, () => createServer((socket) => socket.destroy()));
  const release = async (): Promise<void> => {
    await Promise.all(
      servers.filter((one) => one.listening).map((one) => once(one.close(), "close")),
    );
  };
  try {
    for (const [at, server] of servers.entries()) {
      const port = first && first + at;
      await once(server.listen(port, "127.0.0.1"), "listening").catch(({ code }) => {
        const why = code === "EADDRINUSE" ? "is in use" : `cannot be opened (${code})`;
        throw new Failure(
          "failed",
          `port ${port} ${why}: give another --${option}, or 0 for free ones`,
        );
      });
    }
    return { ports: servers.map((server) => (server.address() as AddressInfo).port), release };
  } catch (error) {
    await release();
    throw error;
  }
}
