/** The hosts and processes of one run. @module */
import { appendFileSync } from "node:fs";
import { startEtcd } from "../../cluster/coordination/etcd/client/_harness.ts";
import { startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import type { Program } from "../../tests/support/program.ts";
import { type Certificates, createCertificates } from "./certificates.ts";
import type { Event, History, Status } from "./history.ts";
import { ADDRESSES, createBridge, Host } from "./host.ts";
import { CLIENT, DATABASE, MEMBER_NAMES, type Setup } from "./schedule.ts";

/** Every member listens on this port of its host. */
export const PORT = 7946;

/** The argument of `driver.ts`. */
export interface RunConfig {
  readonly schedule: string;
  readonly seed: number;
  /** Receives logs and histories. Its folder `data` exists, and is deleted after the run. */
  readonly directory: string;
  readonly porcupine: string;
  /** The command of each runtime. */
  readonly runtimes: Readonly<Record<string, readonly string[]>>;
}

/** The argument of `member.ts`. */
export interface MemberConfig {
  readonly kind: string;
  readonly name: string;
  readonly setup: Setup;
  readonly isMounted: boolean;
  /** The members' addresses, by name. */
  readonly peers: Readonly<Record<string, string>>;
  readonly port: number;
  readonly dir: string;
  readonly databaseUrl: string;
  readonly tls: Certificates | undefined;
  /** The wall-clock time of the timeline's second 0. */
  readonly originMs: number;
}

/** A member, the client or the database. */
export interface Machine {
  readonly name: string;
  /** Such as `bun`, or `bun+` if mounted. The database has none. */
  readonly runtime: string | undefined;
  host: Host;
  program?: Program | undefined;
  /** Set while the process accepts calls. */
  status?: Status | undefined;
}

/** Starts and ends the processes, and records their reports. */
export class Fleet {
  readonly setup: Setup;
  readonly config: RunConfig;
  readonly machines: Machine[] = [];
  readonly history: History = { calls: [], events: [] };
  readonly failures: string[] = [];
  onEvent: (event: Event) => void = () => {};
  readonly #unusedIps: string[] = [...ADDRESSES];
  readonly #data: string;
  #databaseUrl = "";
  #tls: Certificates | undefined;

  constructor(setup: Setup, config: RunConfig) {
    this.setup = setup;
    this.config = config;
    this.#data = `${config.directory}/data`;
  }

  get members(): Machine[] {
    return this.machines.filter(({ name }) => MEMBER_NAMES.includes(name));
  }

  get running(): Machine[] {
    return this.machines.filter(({ program }) => program);
  }

  get serving(): Machine[] {
    return this.machines.filter(({ status }) => status);
  }

  /** Resolves letters, or `*` for all members. @throws {RangeError} For an unknown letter. */
  named(names: string): Machine[] {
    return names === "*" ? this.members : [...names].map((letter) => {
      const machine = this.machines.find(({ name }) => name === letter);
      if (machine === undefined) throw new RangeError(`This setup has no host '${letter}'`);
      return machine;
    });
  }

  /** Creates the network, and starts the database and the members. */
  async boot(): Promise<void> {
    const { members, coordination, tls } = this.setup;
    createBridge();
    if (tls) this.#tls = createCertificates(this.#data);
    for (const runtime of members.split(",")) await this.add(runtime);
    if (coordination !== "raft") {
      const host = (await this.add(undefined, DATABASE)).host.forServers(this.#data);
      this.#databaseUrl = coordination === "etcd"
        ? (await startEtcd({ host })).endpoints[0]!
        : (await startPostgres({ host })).url;
    }
    for (const member of this.members) this.start(member);
  }

  async add(
    runtime: string | undefined,
    name: string = MEMBER_NAMES[this.members.length]!,
  ): Promise<Machine> {
    const machine = { name, runtime, host: await this.createHost() };
    this.machines.push(machine);
    return machine;
  }

  createHost(ip: string = this.#unusedIps.shift()!): Promise<Host> {
    return Host.create(ip, Number(this.setup.delay) / 2, this.#data);
  }

  /** Starts a member or the client, unless it is running. */
  start(machine: Machine): void {
    const { name, runtime, host } = machine;
    if (machine.program || !runtime) return;
    const config: MemberConfig = {
      kind: name === CLIENT ? "client" : this.setup.kind,
      name,
      setup: this.setup,
      isMounted: runtime.endsWith("+"),
      peers: Object.fromEntries(this.members.map(({ name, host }) => [name, `${host.ip}:${PORT}`])),
      port: PORT,
      dir: `${this.#data}/${name}`,
      databaseUrl: this.#databaseUrl,
      tls: this.#tls,
      originMs: Date.now() - performance.now(),
    };
    const onLine = (line: string) => {
      if (!line.startsWith('{"type":')) return;
      const event: Event = {
        atMs: performance.now(),
        member: name,
        pid: program.pid,
        ...JSON.parse(line),
      };
      if (event.type === "status" && machine.program === program) machine.status = event.status;
      this.history.events.push(event);
      this.onEvent(event);
    };
    const command = [
      ...this.config.runtimes[runtime.replace("+", "")]!,
      new URL("member.ts", import.meta.url),
    ];
    const program = machine.program = host.start([...command, JSON.stringify(config)], { onLine });
    void program.ended.then(({ err, code }) => {
      this.save(`${name}.log`, err);
      if (machine.program !== program) return;
      machine.program = machine.status = undefined;
      this.failures.push(`${name} exited by itself with ${code}: ${err.slice(-1_000)}`);
    });
  }

  async end(machine: Machine, signal: NodeJS.Signals): Promise<void> {
    const { program } = machine;
    machine.program = machine.status = undefined;
    await program?.end(signal);
  }

  /** Appends to a file among the run's logs. */
  save(file: string, text: string): void {
    appendFileSync(`${this.config.directory}/${file}`, text);
  }
}
