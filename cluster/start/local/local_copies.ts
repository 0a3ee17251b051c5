/**
 * How copies of a program on one machine find each other without configuration.
 *
 * Each member has two files in the user's private directory. `PROGRAM-PORT.socket` (or `.file`) is
 * a life sign, which the system ends with the process. `PROGRAM-PORT.port` outlasts the member:
 * survivors keep dialling the port of a copy that has gone, so other programs avoid it while any of
 * them runs. Only the process that has bound a port changes that port's files, so no lock is needed.
 * The second line of that file is the advertised address, which the machine may since have lost.
 * The third identifies the project, the fourth is the entry file, and the fifth is a {@link SecretKind}.
 * The sixth is a hash of the generated secret. `PROGRAM.secret` holds that secret, and stays so that
 * scripts can keep using it.
 *
 * Without Unix sockets and file locks, `PROGRAM-PORT.pid` replaces the life sign and names the process.
 *
 * @module
 */
import { chmod, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { SupplementaryDiscovery } from "../../coordination/seeds/seed_list.ts";
import { errorCode } from "../../../kit/files/file_system.ts";
import { hostPort, isLoopbackAddr, splitHostPort } from "../../../kit/pure/ip.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { isAlive, type LifeSignKind, showLife } from "../../../kit/lock/life_sign.ts";
import { machineProcesses } from "../../../kit/lock/process_table.ts";
import { ensurePrivate, identifyProgram, idOf, type Program } from "./program.ts";
import { awaitSecret, replaceSecret, storeSecret } from "./secret_file.ts";

interface Sign {
  readonly kind: LifeSignKind | "pid";
  end(): Promise<void>;
}

interface Entry {
  readonly path: string;
  readonly program: string;
  readonly port: number;
  readonly kind: Sign["kind"] | "port";
}

/** The origin of a copy's secret. */
export type SecretKind = "generated" | "given" | "none";

const KINDS: readonly Entry["kind"][] = ["socket", "file", "pid", "port"];
const MAX_HOSTS = 16;
const PROBE_TIMEOUT_MS = 3_000;
/** The gap spares the ports that web servers commonly use. */
const PORT_RANGES = [[7946, 7999], [18_000, 18_999]] as const;

/** One member's registration among the copies of its program. */
export class LocalCopies {
  /** Called repeatedly with the port of a copy that has generated another secret, and so another cluster. */
  onSplit: ((port: number) => void) | undefined;
  readonly #program: Program;
  #own: { readonly port: number; readonly sign: Sign } | undefined;
  #host = "";
  #secretKind: SecretKind = "none";
  #generatedSecret: string | undefined;
  /** The hosts that running copies have advertised. */
  readonly #hosts = new Set<string>();
  /** Serializes changes of the registration. */
  #changing: Promise<unknown> = Promise.resolve();

  constructor(program: Program) {
    this.#program = program;
  }

  /** @throws {Error} As {@link identifyProgram}. */
  static async open(clusterName: string): Promise<LocalCopies> {
    return new LocalCopies(await identifyProgram(clusterName));
  }

  /** The ports to try, in order: all that no other running program has used. */
  async *ports(): AsyncGenerator<number> {
    for (const [first, last] of PORT_RANGES) {
      for (let port = first; port <= last; port++) {
        const entries = await this.#entries();
        const users = entries.filter((one) => one.port === port).map(({ program }) => program);
        const others = entries.filter(({ program }) =>
          program !== this.#program.id && users.includes(program)
        );
        if ((await livePorts(others)).length === 0) yield port;
      }
    }
  }

  /**
   * Returns the secret that the copies share, which is `candidate` if they have none yet. It is
   * `undefined` if the running copies have no secret, since a reload must not lose their data.
   *
   * @throws {Error} As {@link awaitSecret}.
   */
  async sharedSecret(candidate: string, signal?: AbortSignal): Promise<string | undefined> {
    const kinds = await Promise.all((await this.runningPorts()).map(async (port) => {
      const [, addr = "", , , kind] = await this.#linesOf(this.#program.id, port);
      // 0.9.0 writes no kind. Its copies advertise loopback unless they have a secret.
      return kind || (isLoopbackAddr(addr) ? "none" : "given");
    }));
    if (kinds.includes("generated")) {
      this.#generatedSecret = await awaitSecret(this.#secretPath, signal);
    } else if (!kinds.includes("none")) {
      this.#generatedSecret = await storeSecret(this.#secretPath, candidate);
    }
    return this.#generatedSecret;
  }

  get #secretPath(): string {
    return join(this.#program.directory, `${this.#program.id}.secret`);
  }

  get programId(): string {
    return this.#program.id;
  }

  get placeId(): string {
    return this.#program.placeId;
  }

  /** The ports of this program's running copies. */
  async runningPorts(): Promise<readonly number[]> {
    return await livePorts(
      (await this.#entries()).filter(({ program }) => program === this.#program.id),
    );
  }

  /** Announces this member. It must hold the port until {@link close} has resolved. */
  async register(host: string, port: number, secretKind: SecretKind): Promise<void> {
    this.#host = host;
    this.#secretKind = secretKind;
    const { directory, id, project, entryFile } = this.#program;
    const pathOf = (kind: string) => join(directory, `${id}-${port}.${kind}`);
    for (const { path } of (await this.#entries()).filter((one) => one.port === port)) {
      await rm(path, { force: true });
    }
    const lines = [
      globalThis.process.pid,
      hostPort(host, port),
      project,
      entryFile,
      secretKind,
      ...this.#generatedSecret === undefined ? [] : [idOf([this.#generatedSecret])],
      "",
    ];
    await writeFile(pathOf("port"), lines.join("\n"), { mode: 0o600 });
    const sign = await showLife(pathOf) ?? await writePidFile(pathOf("pid"));
    this.#own = { port, sign };
    await chmod(pathOf(sign.kind), 0o600);
  }

  /**
   * Returns the entry file of another running program of this project, which has a cluster of its own.
   * Call it after {@link register}, so that at least one of two simultaneous starts sees the other.
   */
  async otherEntryFile(): Promise<string | undefined> {
    for (const entry of await this.#entries()) {
      if (entry.program === this.#program.id || entry.kind === "port") continue;
      const [, , project, entryFile] = await this.#linesOf(entry.program, entry.port);
      if (project !== this.#program.project) continue;
      if (await isRunning(entry).catch(() => false)) return entryFile;
    }
  }

  async #linesOf(program: string, port: number): Promise<readonly string[]> {
    const path = join(this.#program.directory, `${program}-${port}.port`);
    return (await readFile(path, "utf8").catch(() => "")).split("\n");
  }

  /** Lists the advertised addresses of the running copies. */
  discovery(): SupplementaryDiscovery {
    return Object.freeze({
      source: "copies of this program",
      isSupplementary: true,
      discover: async () => {
        await this.#change(() => this.#restore());
        const own = this.#generatedSecret;
        const stranger = own === undefined
          ? undefined
          : await this.#copyWithSecret((id) => id !== idOf([own]));
        if (stranger !== undefined) this.onSplit?.(stranger);
        return await Promise.all(
          (await this.runningPorts()).map(async (port) =>
            await this.#addressOf(port) ?? hostPort(this.#host, port)
          ),
        );
      },
    });
  }

  /**
   * The address to dial for a member: loopback for a copy, as the machine's address may change.
   * `undefined`: it was a copy, and one with another address now has its port.
   */
  async route(addr: string): Promise<string | undefined> {
    const { host = "", port = 0 } = splitHostPort(addr) ?? {};
    const entries = (await this.#entries().catch(() => []))
      .filter((one) => one.program === this.#program.id && one.port === port);
    if (entries.length === 0) return addr;
    const loopback = hostPort(host.includes(":") ? "::1" : "127.0.0.1", port);
    if ((await livePorts(entries)).length === 0) {
      // Only a refused connection proves that a copy has ended, and a lost address refuses none.
      return this.#hosts.has(host) && !isOwnHost(host) ? loopback : addr;
    }
    const registered = await this.#addressOf(port);
    if (registered === addr) return loopback;
    return registered !== undefined && this.#hosts.has(host) ? undefined : addr;
  }

  /** The address of a running copy, if its file records one. */
  async #addressOf(port: number): Promise<string | undefined> {
    const [, addr = ""] = await this.#linesOf(this.#program.id, port);
    const host = splitHostPort(addr)?.host;
    if (!host) return undefined;
    trimOldest(this.#hosts.add(host), MAX_HOSTS);
    return addr;
  }

  /** Withdraws the member. Idempotent. */
  close(): Promise<void> {
    return this.#change(async () => {
      const own = this.#own;
      this.#own = undefined;
      await own?.sign.end();
    });
  }

  #change(act: () => Promise<void>): Promise<void> {
    const done = this.#changing.then(act);
    this.#changing = done.catch(() => {});
    return done;
  }

  /** Registers again after a cleaner of temporary files, or a later copy would start a second cluster. */
  async #restore(): Promise<void> {
    if (this.#own === undefined) return;
    const { port, sign } = this.#own;
    await ensurePrivate(this.#program.directory);
    if (this.#generatedSecret !== undefined) await this.#restoreSecret(this.#generatedSecret);
    const files = (await this.#entries()).filter((one) => one.port === port);
    if ([sign.kind, "port"].every((kind) => files.some((one) => one.kind === kind))) return;
    await sign.end().catch(() => {}); // it has ended if the last attempt failed
    await this.register(this.#host, port, this.#secretKind);
  }

  /**
   * A copy that starts right after a cleaner generates another secret. Once no running copy has that
   * one, it must not stay in the file, or it would lock out every later copy.
   */
  async #restoreSecret(secret: string): Promise<void> {
    const stored = await storeSecret(this.#secretPath, secret);
    if (stored === secret) return;
    if (await this.#copyWithSecret((id) => id === idOf([stored])) !== undefined) return;
    await replaceSecret(this.#secretPath, secret);
  }

  /** The port of a running copy that has generated a secret, and whose hash of it matches. */
  async #copyWithSecret(matches: (secretId: string) => boolean): Promise<number | undefined> {
    for (const port of await this.runningPorts()) {
      const [, , , , , secretId] = await this.#linesOf(this.#program.id, port);
      if (secretId && matches(secretId)) return port;
    }
  }

  async #entries(): Promise<readonly Entry[]> {
    const { directory } = this.#program;
    return (await readdir(directory)).flatMap((name) => {
      const [, program, port, ending] = /^([\da-f]+)-(\d+)\.(\w+)$/.exec(name) ?? [];
      const kind = KINDS.find((one) => one === ending);
      if (kind === undefined) return [];
      return { path: join(directory, name), program: program!, port: Number(port), kind };
    });
  }
}

function isOwnHost(host: string): boolean {
  return Object.values(networkInterfaces()).flat().some((one) => one?.address === host);
}

/** In doubt a member counts as live: waiting for it is safe, and ignoring it is not. */
async function livePorts(entries: readonly Entry[]): Promise<readonly number[]> {
  const found = await Promise.all(
    entries.map(async (entry) =>
      await isRunning(entry).catch((error) => errorCode(error) !== "ENOENT") ? [entry.port] : []
    ),
  );
  return found.flat();
}

async function isRunning({ kind, path, port }: Entry): Promise<boolean> {
  if (kind !== "pid") return kind !== "port" && await isAlive(kind, path);
  // Another process may have the id by now, and a listed copy that never responds blocks a bootstrap.
  return await machineProcesses.runs(JSON.parse(await readFile(path, "utf8"))) &&
    !await refusesConnections(port);
}

function refusesConnections(port: number): Promise<boolean> {
  const socket = connect({ host: "127.0.0.1", port, timeout: PROBE_TIMEOUT_MS });
  return new Promise<boolean>((resolve) => {
    socket.on("connect", () => resolve(false)).on("timeout", () => resolve(false))
      .on("error", (error) => resolve(errorCode(error) === "ECONNREFUSED"));
  }).finally(() => socket.destroy());
}

async function writePidFile(path: string): Promise<Sign> {
  await writeFile(path, JSON.stringify(await machineProcesses.self()), { mode: 0o600 });
  return { kind: "pid", end: () => rm(path, { force: true }) };
}
