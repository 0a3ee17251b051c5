import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../../tests/_free_ports.ts";
import type { Usage } from "../../../tests/support/remote.ts";
import { Program } from "../../../tests/support/program.ts";

/** Options of {@link Fleet.start}. */
export interface FleetOptions {
  /** The path of the servers' runtime. */
  readonly runtime: string;
  /** @default {member.ts} */
  readonly module?: URL;
  /** The initial number of servers. @default {3} */
  readonly size?: number;
  readonly leaseMs?: number;
  readonly partitions?: number;
  readonly databaseUrl?: string;
}

/** The content of a server's `SETTINGS` variable. */
export interface Settings extends FleetOptions {
  readonly name: string;
  readonly port: number;
  readonly listen: string;
  readonly seeds: readonly string[];
  readonly dir: string;
}

const MAX_SERVERS = 10;

/** Copies of one server, as processes. */
export class Fleet implements AsyncDisposable {
  readonly servers: Program[] = [];
  /** The ports for clients, followed by the ports between members. */
  readonly ports: readonly number[];
  readonly dir: string;
  readonly #options: FleetOptions;

  /** Resolves when all are ready. */
  static async start(options: FleetOptions): Promise<Fleet> {
    const dir = await mkdtemp(join(tmpdir(), "objects-"));
    const fleet = new Fleet(options, dir, await freePorts(2 * MAX_SERVERS));
    const { size = 3 } = options;
    try {
      for (let at = 0; at < size; at++) fleet.launch(at);
      await fleet.all("settled", size);
      return fleet;
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
  }

  private constructor(options: FleetOptions, dir: string, ports: readonly number[]) {
    this.#options = options;
    this.dir = dir;
    this.ports = ports;
  }

  /** Starts a server, with the ports and the directory of its number. */
  launch(at: number): Program {
    const { runtime, size = 3, module = new URL("./member.ts", import.meta.url) } = this.#options;
    const addrs = this.ports.slice(MAX_SERVERS).map((port) => `127.0.0.1:${port}`);
    const settings: Settings = {
      ...this.#options,
      name: `${at}`,
      port: this.ports[at]!,
      listen: addrs[at]!,
      seeds: addrs.slice(0, Math.min(3, size)),
      dir: join(this.dir, `${at}`),
    };
    const env = { SETTINGS: JSON.stringify(settings) };
    return this.servers[at] = Program.of(module, { runtime, env });
  }

  /** Calls all at once. */
  all<T = void>(command: string, ...args: unknown[]): Promise<T[]> {
    return Promise.all(this.servers.map((server) => server.call<T>(command, ...args)));
  }

  usages(): Promise<Usage[]> {
    return this.all<Usage>("usage");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.end()));
    await rm(this.dir, { recursive: true });
  }
}
