/**
 * A real PostgreSQL and PgBouncer for tests, on free ports of 127.0.0.1 and in a temporary directory.
 *
 * @module
 */
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { chown, mkdir, mkdtemp, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Pool, PoolConfig } from "pg";
import { freePorts } from "../../../tests/_free_ports.ts";
import { needs } from "../../../tests/_needs.ts";
import { Program, type ServerHost } from "../../../tests/support/program.ts";
import type { PostgresPool } from "./pool.ts";

const PGBOUNCER = "/usr/sbin/pgbouncer";
/** Neither program runs as root. */
const NOBODY = { uid: 65_534, gid: 65_534 };
const INITDB_FLAGS = ["-Ddata", "-Uapp", "-Amd5", "--pwfile=password", "-N", "-EUTF8"];
const TEMPLATES = fileURLToPath(new URL("../../../.runtimes/postgres/", import.meta.url));

type TlsFiles = readonly [certificate: string, key: string];

function program(name: string): string {
  return `${spawnSync("pg_config", ["--bindir"], { encoding: "utf8" }).stdout?.trim()}/${name}`;
}

/** Options for `describe`. Without PostgreSQL and PgBouncer, tests are skipped; in CI they fail. */
export function needsPostgres(): { readonly skip: string | false } {
  const { skip } = needs("linux", "net", "run", "read", "write", "env", "sys");
  if (skip || process.env["CI"] === "true") return { skip };
  const isMissing = !existsSync(program("initdb")) || !existsSync(PGBOUNCER);
  return {
    skip: isMissing && "needs PostgreSQL and PgBouncer: apt-get install postgresql pgbouncer",
  };
}

/** Options of {@link startPostgres}. */
export interface TestPostgresOptions {
  /** @default {false} */
  readonly fsync?: boolean;
  readonly tls?: TlsFiles;
  /** Runs the database there, on its default port and without PgBouncer. It needs root. */
  readonly host?: ServerHost;
}

/** Resolves when both accept connections. The superuser is `app`, with the password `hunter2`. */
export async function startPostgres(
  { fsync = false, tls, host }: TestPostgresOptions = {},
): Promise<TestPostgres> {
  const [port, bouncerPort] = host ? [5432, 6432] : await freePorts(2);
  const directory = await mkdtemp(`${host?.directory ?? tmpdir()}/ck-postgres-`);
  const server = new TestPostgres(directory, port!, bouncerPort!, host);
  server.fsync = fsync;
  try {
    await server.create(tls);
    return server;
  } catch (error) {
    await server.close();
    throw error;
  }
}

/** A wrapper, from which members must borrow. With `textOnly`, its clients have only the public interface. */
export function sharedPool(pool: Pool, { textOnly = false } = {}): PostgresPool {
  return {
    async connect() {
      const client = await pool.connect();
      return !textOnly ? client : {
        query: (text: string) => client.query(text.trim()),
        release: (destroy?: boolean) => client.release(destroy),
        on: (event: "error", listener: (error: Error) => void) => client.on(event, listener),
      };
    },
    on: (event, listener) => pool.on(event, listener),
    off: (event, listener) => pool.off(event, listener),
    get totalCount() {
      return pool.totalCount;
    },
    get ending() {
      return pool.ending;
    },
  };
}

/** Ends its pools and processes on disposal. */
export class TestPostgres {
  readonly url: string;
  /** Through PgBouncer in transaction mode, which shares two server connections among all clients. */
  readonly bouncerUrl: string;
  fsync: boolean = false;
  readonly #directory: string;
  readonly #port: number;
  readonly #bouncerPort: number;
  readonly #host: ServerHost | undefined;
  readonly #ip: string;
  readonly #user = process.getuid?.() === 0 ? NOBODY : undefined;
  readonly #pools: Pool[] = [];
  #server: Program | undefined;
  #bouncer: Program | undefined;
  readonly #atExit = () => {
    this.signal("SIGKILL");
    this.#bouncer?.signal("SIGKILL");
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 3 });
  };

  constructor(directory: string, port: number, bouncerPort: number, host?: ServerHost) {
    this.#directory = directory;
    this.#port = port;
    this.#bouncerPort = bouncerPort;
    this.#host = host;
    this.#ip = host?.ip ?? "127.0.0.1";
    this.url = `postgres://app:hunter2@${this.#ip}:${port}/postgres${
      host ? "?sslmode=disable" : ""
    }`;
    this.bouncerUrl = this.url.replace(`:${port}`, `:${bouncerPort}`);
    process.on("exit", this.#atExit);
  }

  async create(tls?: TlsFiles): Promise<void> {
    const directory = this.#directory;
    if (this.#user) await chown(directory, NOBODY.uid, NOBODY.gid);
    await writeFile(`${directory}/password`, "hunter2");
    await writeFile(`${directory}/users`, '"app" "hunter2"\n');
    await writeFile(
      `${directory}/pgbouncer.ini`,
      [
        `[databases]\npostgres = host=127.0.0.1 port=${this.#port}`,
        `[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = ${this.#bouncerPort}`,
        "unix_socket_dir =\nauth_type = md5\nauth_file = users\nmax_client_conn = 300",
        "pool_mode = transaction\ndefault_pool_size = 2\nserver_login_retry = 1\n",
      ].join("\n"),
    );
    await this.#createFiles();
    for (const [index, source] of tls?.entries() ?? []) {
      const file = `${directory}/data/server.${index === 0 ? "crt" : "key"}`;
      await writeFile(file, readFileSync(source), { mode: 0o600 });
      if (this.#user) await chown(file, NOBODY.uid, NOBODY.gid);
    }
    if (tls) await writeFile(`${directory}/data/postgresql.auto.conf`, "ssl = on\n");
    if (this.#host) {
      await writeFile(`${directory}/data/pg_hba.conf`, "host all app samenet trust\n");
    }
    await this.start();
    if (this.#host) return;
    this.#bouncer = this.#spawn([PGBOUNCER, "pgbouncer.ini"]);
    await this.#bouncer.writes("err", "process up");
  }

  /** Starts the database, and resolves when it accepts connections. */
  start(): Promise<void> {
    const args = [
      "-Ddata",
      `-h${this.#ip}`,
      `-p${this.#port}`,
      "-k",
      "",
      `-cfsync=${this.fsync}`,
      "-clc_messages=C",
    ];
    this.#server = this.#spawn([program("postgres"), ...args]);
    return this.#server.writes("err", "ready to accept");
  }

  /** Shuts down cleanly, or with `SIGQUIT` as in a crash. */
  async stop(signal: "SIGINT" | "SIGQUIT" = "SIGINT"): Promise<void> {
    this.signal("SIGCONT");
    await this.#server?.end(signal);
  }

  /** Signals the postmaster and its children, which have their own process groups. */
  signal(signal: NodeJS.Signals): void {
    if (!this.#server?.running) return;
    const pid = this.#server.pid;
    process.kill(pid, "SIGSTOP"); // so that it forks and reaps no more
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
    for (const one of [...children, pid]) process.kill(Number(one), signal);
  }

  /** The database's log since its last start. */
  get log(): string {
    return this.#server!.err;
  }

  /** The CPU time of the database's processes, including those that have ended. */
  get cpuMs(): number {
    const { pid } = this.#server!;
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
    return [...children, pid].filter((one) => existsSync(`/proc/${one}`)).flatMap((one) =>
      readFileSync(`/proc/${one}/stat`, "utf8").split(") ")[1]!.split(" ").slice(11, 15)
    ).reduce((sum, ticks) => sum + 10 * Number(ticks), 0);
  }

  async pool(config: PoolConfig = {}): Promise<Pool> {
    const { default: pg } = await import("pg");
    const pool = new pg.Pool({ connectionString: this.url, ...config });
    this.#pools.push(pool);
    return pool;
  }

  /** Runs statements as the superuser. */
  async sql(text: string): Promise<string> {
    return (await this.#run("psql", "-XAtq", "-vON_ERROR_STOP=1", "-c", text, this.url)).trim();
  }

  async backUp(): Promise<void> {
    await this.#run("pg_basebackup", "-Dbackup", "-cfast", "-N", "-d", this.url);
  }

  /** Replaces the stopped database's files with the backup. */
  async restore({ standby = false } = {}): Promise<void> {
    await rm(`${this.#directory}/data`, { recursive: true });
    await rename(`${this.#directory}/backup`, `${this.#directory}/data`);
    if (standby) await writeFile(`${this.#directory}/data/standby.signal`, "");
  }

  async close(): Promise<void> {
    for (const pool of this.#pools) if (!pool.on("error", () => {}).ending) void pool.end();
    await Promise.all([this.stop("SIGQUIT"), this.#bouncer?.end()]);
    process.off("exit", this.#atExit);
    this.#atExit();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Keeps a copy of what `initdb` wrote, since that takes longer than many tests. */
  async #createFiles(): Promise<void> {
    const copy = (from: string, to: string) => promisify(execFile)("cp", ["-aT", from, to]);
    const data = `${this.#directory}/data`;
    const key = [statSync(program("initdb")).mtimeMs, process.getuid?.(), ...INITDB_FLAGS].join(
      "_",
    );
    const template = TEMPLATES + key;
    if (existsSync(template)) return void await copy(template, data);
    await this.#run("initdb", ...INITDB_FLAGS);
    await mkdir(TEMPLATES, { recursive: true });
    const draft = await mkdtemp(TEMPLATES);
    await copy(data, draft);
    await rename(draft, template).catch(() => rm(draft, { recursive: true })); // another was first
  }

  async #run(name: string, ...args: readonly string[]): Promise<string> {
    const options = { cwd: this.#directory, timeout: 90_000, ...this.#user };
    return (await promisify(execFile)(program(name), args, options)).stdout;
  }

  #spawn(command: readonly string[]): Program {
    const cwd = this.#directory;
    // Only root can enter the host's namespace, so the user changes afterwards.
    const asNobody = [
      "setpriv",
      `--reuid=${NOBODY.uid}`,
      `--regid=${NOBODY.gid}`,
      "--clear-groups",
    ];
    return this.#host?.start([...asNobody, ...command], { cwd }) ??
      new Program(command, { cwd, ...this.#user });
  }
}
