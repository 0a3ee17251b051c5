/**
 * A real etcd for tests: processes on free ports of 127.0.0.1, with data in a temporary directory.
 *
 * @module
 */
import { execFile, spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { it } from "node:test";
import { freePorts } from "../../../../tests/_free_ports.ts";
import { needs } from "../../../../tests/_needs.ts";
import { Program, type ServerHost } from "../../../../tests/support/program.ts";

/** Options for `describe`. Without the programs `etcd` and `etcdctl` tests are skipped; in CI they fail. */
export function needsEtcd(): { readonly skip: string | false } {
  const { skip } = needs("posix", "net", "run", "read", "write", "env", "sys");
  if (skip || process.env["CI"] === "true") return { skip };
  const isMissing = ["etcd", "etcdctl"].some((name) => spawnSync(name, ["--help"]).error);
  return { skip: isMissing && "needs etcd and etcdctl: apt-get install etcd-server etcd-client" };
}

/** Repeats assertions until they hold. @throws What the last try threw. */
export async function eventually<T>(check: () => T | Promise<T>, withinMs = 45_000): Promise<T> {
  for (const untilMs = performance.now() + withinMs;;) {
    try {
      return await check();
    } catch (error) {
      if (performance.now() > untilMs) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/** Options of {@link startEtcd}. */
export interface TestEtcdOptions {
  /** @default {1} */
  readonly members?: number;
  readonly flags?: readonly string[];
  /** Paths of PEM files. Clients must show a certificate. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
  /** Runs a single member there, on etcd's default ports. */
  readonly host?: ServerHost;
}

/** Resolves when it answers. */
export async function startEtcd(options: TestEtcdOptions = {}): Promise<TestEtcd> {
  for (let tries = 1;; tries++) {
    const { host, members = 1 } = options;
    const ports = host ? [2379, 2380] : await freePorts(2 * members);
    const directory = await mkdtemp(`${host?.directory ?? tmpdir()}/ck-etcd-`);
    const etcd = new TestEtcd(options, ports, directory);
    try {
      await etcd.start();
      return etcd;
    } catch (error) {
      await etcd.close();
      if (tries === 3 || !String(error).includes("address already in use")) throw error;
    }
  }
}

/** Members are named by their index in `endpoints`; where none is named, all are meant. */
export class TestEtcd {
  readonly endpoints: readonly string[];
  readonly #options: TestEtcdOptions;
  readonly #peers: readonly string[];
  readonly #directory: string;
  readonly #programs = new Map<number, Program>();
  readonly #atExit = () => {
    this.signal("SIGKILL");
    rmSync(this.#directory, { recursive: true, force: true });
  };

  constructor(options: TestEtcdOptions, ports: readonly number[], directory: string) {
    const count = ports.length / 2;
    const scheme = options.tls ? "https" : "http";
    const ip = options.host?.ip ?? "127.0.0.1";
    this.endpoints = ports.slice(0, count).map((port) => `${scheme}://${ip}:${port}`);
    this.#peers = ports.slice(count).map((port) => `http://127.0.0.1:${port}`);
    this.#options = options;
    this.#directory = directory;
    process.on("exit", this.#atExit);
  }

  /** Starts all that do not run, and resolves when they serve. */
  async start(): Promise<void> {
    const stopped = [...this.endpoints.keys()].filter((at) => !this.#programs.get(at)?.running);
    await Promise.all(stopped.map((member) => this.#spawn(member)));
  }

  signal(signal: NodeJS.Signals, ...members: readonly number[]): void {
    for (const child of this.#children(members)) child.signal(signal);
  }

  async kill(...members: readonly number[]): Promise<void> {
    await Promise.all(this.#children(members).map((child) => child.end()));
  }

  /** Runs `etcdctl` against all endpoints. @returns What it printed. */
  ctl(...args: readonly string[]): Promise<string> {
    const { tls } = this.#options;
    return run("etcdctl", [
      `--endpoints=${this.endpoints}`,
      "--dial-timeout=20s",
      "--command-timeout=30s",
      ...tls ? [`--cacert=${tls.ca}`, `--cert=${tls.cert}`, `--key=${tls.key}`] : [],
      ...args,
    ]);
  }

  async leader(): Promise<number> {
    const lines = (await this.ctl("endpoint", "status")).split("\n");
    const line = lines.find((one) => one.includes(", true, false,"));
    if (line === undefined) throw new Error(`etcd has no leader: ${lines}`);
    return this.endpoints.indexOf(line.split(",")[0]!);
  }

  /** Turns users on: `root:root`, and `name:password`, who may read and write below a prefix. */
  async addUser(user: string, prefix: string): Promise<void> {
    await this.ctl("role", "add", "app");
    await this.ctl("role", "grant-permission", "--prefix", "app", "readwrite", prefix);
    for (const one of ["root:root", user]) await this.ctl("user", "add", one);
    await this.ctl("user", "grant-role", user.split(":")[0]!, "app");
    await this.ctl("auth", "enable");
  }

  /** Forgets all history. */
  async compact(): Promise<void> {
    const { header } = JSON.parse(await this.ctl("get", "-w", "json", "none"));
    await this.ctl("compact", "--physical", String(header.revision));
  }

  async backUp(): Promise<void> {
    const file = `${this.#directory}/backup`;
    await run("etcdctl", [`--endpoints=${this.endpoints[0]}`, "snapshot", "save", file]);
  }

  /** Kills all, and deletes their data. */
  async wipe(): Promise<void> {
    await this.kill();
    for (const member of this.endpoints.keys()) {
      await rm(`${this.#directory}/${member}`, { recursive: true });
    }
  }

  /** Kills all, and gives them the data of the backup. */
  async restore(): Promise<void> {
    await this.wipe();
    const tool = spawnSync("etcdutl", ["version"]).error ? "etcdctl" : "etcdutl";
    for (const member of this.endpoints.keys()) {
      await run(tool, ["snapshot", "restore", `${this.#directory}/backup`, ...this.#place(member)]);
    }
  }

  async close(): Promise<void> {
    await this.kill();
    process.off("exit", this.#atExit);
    this.#atExit();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #children(members: readonly number[]): readonly Program[] {
    return [...this.#programs].flatMap(([member, child]) =>
      members.length === 0 || members.includes(member) ? child : []
    );
  }

  #place(member: number): readonly string[] {
    return [
      `--name=m${member}`,
      `--data-dir=${this.#directory}/${member}`,
      `--initial-advertise-peer-urls=${this.#peers[member]}`,
      `--initial-cluster=${this.#peers.map((url, at) => `m${at}=${url}`)}`,
    ];
  }

  #spawn(member: number): Promise<void> {
    const { flags = [], tls, host } = this.#options;
    const command = [
      "etcd",
      ...this.#place(member),
      `--listen-peer-urls=${this.#peers[member]}`,
      `--listen-client-urls=${this.endpoints[member]}`,
      `--advertise-client-urls=${this.endpoints[member]}`,
      "--logger=zap",
      ...this.endpoints.length === 1 ? ["--heartbeat-interval=20", "--election-timeout=100"] : [],
      ...tls ? [`--cert-file=${tls.cert}`, `--key-file=${tls.key}`] : [],
      ...tls ? [`--trusted-ca-file=${tls.ca}`, "--client-cert-auth"] : [],
      ...flags,
    ];
    const child = host?.start(command) ?? new Program(command);
    this.#programs.set(member, child);
    return child.writes("err", "serving client traffic");
  }
}

function run(program: string, args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) =>
    execFile(
      program,
      args,
      { timeout: 45_000 },
      (error, out) => error ? reject(error) : resolve(out),
    )
  );
}

/** An `it` whose tests all run during the first one, `atOnce` at a time: they mostly wait for leases. */
export function sideBySide(
  atOnce: number = Infinity,
): (name: string, run: () => Promise<void>) => void {
  const runs: (() => Promise<void>)[] = [];
  const running: Promise<void>[] = [];
  return (name, run) => {
    const at = runs.push(run) - 1;
    it(name, { timeout: 180_000 }, async () => {
      for (const one of runs.slice(running.length)) {
        running.push(running[running.length - atOnce]?.then(one, one) ?? one());
      }
      await Promise.allSettled(running);
      await running[at];
    });
  };
}
