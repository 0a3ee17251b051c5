/** The processes of one trial, and what they have reported. @module */
import { appendFileSync } from "node:fs";
import { startPostgres } from "../../../cluster/coordination/postgres/_harness.ts";
import { eventually, type Program } from "../../../tests/support/program.ts";
import { ADDRESSES, createBridge, Host } from "../../network/host.ts";
import type { RuntimeName } from "../../runtimes.ts";
import type { Contents, Incarnation, Report } from "./checks.ts";
import type { ProcessConfig } from "./process.ts";

const PORT = 7946;
/** Each process must add and complete this many jobs between two faults. */
const PROGRESS_JOBS = 15;
/** By role. `plain` is a member that does not import BullMQ. */
const RUNTIME_OF = { joined: "deno", mounted: "node", plain: "bun", client: "bun" } as const;

export type Persistence = "dir" | "postgres";

/** The argument of `driver.ts`. */
export interface TrialConfig {
  readonly trial: string;
  /** Receives the logs and the data. */
  readonly directory: string;
  readonly commands: Readonly<Record<RuntimeName, readonly string[]>>;
}

/** Three members and a client. Each step resolves once the load has gone on after it, except `end` and `isolate`. */
export class Deployment {
  readonly members: readonly string[] = ["joined", "mounted", "plain"];
  readonly incarnations: Incarnation[] = [];
  readonly #config: TrialConfig;
  readonly #hosts = new Map<string, Host>();
  readonly #running = new Map<string, { program: Program; incarnation: Incarnation }>();
  #storage: Pick<ProcessConfig, "directory" | "connectionString"> = {};

  private constructor(config: TrialConfig) {
    this.#config = config;
  }

  static async start(config: TrialConfig, persistence?: Persistence): Promise<Deployment> {
    const deployment = new Deployment(config), { directory } = config;
    createBridge();
    for (const [i, name] of [...Object.keys(RUNTIME_OF), "database"].entries()) {
      deployment.#hosts.set(name, await Host.create(ADDRESSES[i]!, 0, directory));
    }
    if (persistence === "dir") deployment.#storage = { directory };
    if (persistence === "postgres") {
      const host = deployment.#hosts.get("database")!.forServers(directory);
      deployment.#storage = { connectionString: (await startPostgres({ host })).url };
    }
    await deployment.restart(...deployment.members);
    await deployment.restart("client");
    return deployment;
  }

  async restart(...names: readonly string[]): Promise<void> {
    for (const name of names) this.#start(name as keyof typeof RUNTIME_OF);
    await this.#settle();
  }

  /** Makes a member the leader of the queues. */
  async lead(name: string): Promise<void> {
    await eventually(`${name} leads`, () => this.#call(name, "lead"));
    await this.progress();
  }

  async end(name: string, signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    const { program, incarnation } = this.#running.get(name)!;
    this.#running.delete(name);
    incarnation.end = signal;
    await program.end(signal, 60_000);
    if (signal === "SIGTERM" && program.code === "SIGKILL") throw new Error(`${name} did not exit`);
  }

  /** Drops all packets between a process and others. */
  isolate(name: string, others: readonly string[] = [...this.#running.keys()]): void {
    const own = this.#hosts.get(name)!;
    for (const other of others.map((one) => this.#hosts.get(one)!)) {
      own.filter([`ip saddr ${other.ip} drop`]);
      other.filter([`ip saddr ${own.ip} drop`]);
    }
  }

  async heal(): Promise<void> {
    for (const host of this.#hosts.values()) host.heal();
    await this.#settle();
  }

  async progress(): Promise<void> {
    await Promise.all(this.#users.flatMap(({ name, reports }) => {
      const from = reports.length;
      return ["added", "completed"].map((type) =>
        eventually(
          `${name} has ${type} jobs`,
          () => reports.slice(from).filter((one) => one.type === type).length >= PROGRESS_JOBS,
        )
      );
    }));
  }

  /** Stops the producers, and reads the queues once workers and listeners have finished. */
  async drain(): Promise<Contents> {
    await Promise.all(this.#users.map(({ name }) => this.#call(name, "stopAdding")));
    await eventually("all jobs finish", () => this.#call("client", "isDrained"));
    const contents = await this.#call<Contents>("client", "read");
    const lastId = contents.events.at(-1)!.id;
    for (const { name, reports } of this.#users) {
      await eventually(
        `${name} gets the last event`,
        () => reports.some((report) => report.type === "event" && report.id === lastId),
      );
    }
    return contents;
  }

  get #users(): Incarnation[] {
    return [...this.#running.values()].map(({ incarnation }) => incarnation)
      .filter(({ name }) => name !== "plain");
  }

  #call<T>(name: string, method: string): Promise<T> {
    return this.#running.get(name)!.program.call<T>(method);
  }

  async #settle(): Promise<void> {
    for (const name of this.members) {
      await eventually(`${name} is healthy`, () => this.#call(name, "isSettled"));
    }
    await this.progress();
  }

  #start(role: keyof typeof RUNTIME_OF): void {
    const addrOf = (name: string) => `${this.#hosts.get(name)!.ip}:${PORT}`;
    const config: ProcessConfig = {
      role,
      label: `${role}${this.incarnations.length}`,
      addr: addrOf(role),
      seeds: this.members.map(addrOf),
      ...this.#storage,
    };
    const incarnation: Incarnation = { name: role, reports: [], end: undefined };
    const log = (line: string) => appendFileSync(`${this.#config.directory}/${role}.log`, line);
    const onLine = (line: string) => {
      if (line.startsWith('{"type":')) incarnation.reports.push(JSON.parse(line) as Report);
      else log(`${line}\n`);
    };
    const command = this.#config.commands[RUNTIME_OF[role]];
    const program = this.#hosts.get(role)!.start(
      [...command, new URL("./process.ts", import.meta.url), JSON.stringify(config)],
      { onLine, requestTimeoutMs: 90_000 },
    );
    void program.ended.then(({ code, err }) => {
      log(err);
      if (incarnation.end === undefined) throw new Error(`${role} exited with ${code}: ${err}`);
    });
    this.incarnations.push(incarnation);
    this.#running.set(role, { program, incarnation });
  }
}
