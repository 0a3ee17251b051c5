/**
 * Members as processes under steady reads and writes, while they join, leave, are killed and return.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { type Prng, Streams } from "../../kit/pure/prng.ts";
import {
  checkLinearizable,
  describeViolation,
  operationsOf,
  Recorder,
} from "../../sim/linearizability/mod.ts";
import { freePorts } from "../_free_ports.ts";
import type { member } from "./store_member.ts";
import type { SplitNetwork } from "./namespaces.ts";
import { type Remote, startRemote } from "./remote.ts";

/** A fault or membership change. Killed, closed and paused members return. */
export type Event =
  | "join"
  | "leave"
  | "kill"
  | "close"
  | "pause"
  | "split"
  | "kill all"
  | "close all";

/** Options of {@link Soak}. */
export interface SoakOptions {
  readonly seed: number;
  /** Runtime commands, assigned to members round-robin. */
  readonly commands: readonly (readonly string[])[];
  /** The parent of the members' data directories; `undefined` disables persistence. */
  readonly directory: string | undefined;
  readonly members: number;
  readonly leaseMs: number;
  /** Required for `split`. Without it, members use loopback. */
  readonly network?: SplitNetwork | undefined;
}

type Member = Remote<typeof member>;

const CLIENTS = 6;

/** A cluster under load, with the history of its clients. */
export class Soak implements AsyncDisposable {
  readonly #options: SoakOptions;
  readonly #random: Prng;
  readonly #recorder = new Recorder();
  readonly #processes = new Map<number, Member>();
  /** The members that clients call. */
  readonly #serving = new Map<number, Member>();
  readonly #keys = new Set<string>();
  #seeds: readonly number[] = [];
  #clients: readonly Promise<void>[] = [];
  #starts = 0;
  #writes = 0;
  #isStopped = false;
  completed: number = 0;

  constructor(options: SoakOptions) {
    this.#options = options;
    this.#random = new Streams(options.seed).named("soak");
  }

  async start(): Promise<void> {
    const ports = await freePorts(this.#options.members);
    this.#seeds = ports.slice(0, 3);
    await Promise.all(ports.map((port) => this.#start(port)));
    this.#clients = Array.from({ length: CLIENTS }, (_, client) => this.#work(client));
    await this.#settle();
  }

  /** Injects an event, and waits until the cluster is healthy. */
  async play(event: Event): Promise<void> {
    const all = [...this.#processes.keys()];
    if (event === "join") await this.#start((await freePorts(1))[0]!);
    else if (event === "leave") {
      await this.#end(this.#oneOf(all.filter((one) => !this.#seeds.includes(one))), event);
    } else if (event === "pause") {
      const paused = this.#processes.get(this.#oneOf(all))!;
      paused.signal("SIGSTOP");
      await setTimeout(3 * this.#options.leaseMs);
      paused.signal("SIGCONT");
    } else if (event === "split") await this.#split(all);
    else {
      const ports = event.endsWith("all") ? all : [this.#oneOf(all)];
      const how = event.startsWith("kill") ? "kill" : "close";
      await Promise.all(ports.map((port) => this.#end(port, how)));
      if (ports.length === 1) await this.#progress();
      await Promise.all(ports.map((port) => this.#start(port)));
    }
    await this.#settle();
  }

  /** Reads every key once more. @throws {Error} When the history is not linearizable. */
  async check(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
    const before = this.completed;
    for (const key of this.#keys) await this.#operate(CLIENTS, "leaseRead", key);
    if (this.completed - before < this.#keys.size) throw new Error("Some keys cannot be read");
    const { verdict, violations } = checkLinearizable(operationsOf(this.#recorder.events));
    if (violations[0] !== undefined) throw new Error(describeViolation(violations[0]));
    if (verdict !== "linearizable") throw new Error(`The history is ${verdict}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#processes.values()].map((one) => one.end()));
    await Promise.all(this.#clients);
  }

  /** Isolates up to two members until they are marked down. Clients keep calling both sides. */
  async #split(all: readonly number[]): Promise<void> {
    const { network, leaseMs } = this.#options;
    const minority = [...new Set([this.#oneOf(all), ...all.length < 5 ? [] : [this.#oneOf(all)]])];
    network!.move(minority, "minority");
    const witness = this.#processes.get(all.find((port) => !minority.includes(port))!)!;
    await witness.call("down", minority);
    await setTimeout(4 * leaseMs * this.#random());
    network!.move(minority, "majority");
  }

  async #start(port: number): Promise<void> {
    const { commands, directory, leaseMs, members, network } = this.#options;
    const command = [
      ...network?.prefixOf(port) ?? [],
      ...commands[this.#starts++ % commands.length]!,
    ];
    const one: Member = startRemote(command, new URL("./store_member_main.ts", import.meta.url));
    this.#processes.set(port, one);
    const choices = {
      dir: directory !== undefined && `${directory}/${port}`,
      secret: false as const,
    };
    const seeds = this.#seeds;
    const hosts = network === undefined
      ? {}
      : Object.fromEntries([port, ...seeds].map((each) => [each, network.hostOf(each)]));
    await one.call("join", { port, seeds, hosts, partitions: 3 * members, leaseMs, ...choices });
    this.#serving.set(port, one);
  }

  async #end(port: number, how: "kill" | "close" | "leave"): Promise<void> {
    const one = this.#processes.get(port)!;
    this.#serving.delete(port);
    if (how !== "kill") await one.call(how);
    await one.end();
    this.#processes.delete(port);
  }

  async #settle(): Promise<void> {
    for (const one of this.#serving.values()) {
      await one.call("settled", this.#serving.size);
      const lost = await one.call("lost");
      if (lost.length > 0) throw new Error(`Partitions were lost: ${lost}`);
    }
    await this.#progress();
  }

  async #progress(): Promise<void> {
    const untilMs = performance.now() + 90_000;
    for (const goal = this.completed + 100; this.completed < goal; await setTimeout(20)) {
      if (performance.now() > untilMs) throw new Error("The clients get no responses");
    }
  }

  /** The keys rotate, so that a loss is not hidden by the next write. */
  async #work(client: number): Promise<void> {
    for (; !this.#isStopped; await setTimeout(5 + 20 * this.#random())) {
      if (this.#serving.size === 0) continue;
      const key = `key-${Math.floor(this.#writes / 20 + 6 * this.#random())}`;
      this.#keys.add(key);
      await this.#operate(client, this.#oneOf(["leaseRead", "write", "append", "append"]), key);
    }
  }

  async #operate(client: number, kind: "leaseRead" | "write" | "append", key: string) {
    const one = this.#oneOf([...this.#serving.values()]);
    const text = kind === "leaseRead" ? null : `${++this.#writes} `;
    const recording = this.#recorder.invoke(client, kind, key, text, performance.now());
    try {
      const result =
        await (text === null
          ? one.call("get", key)
          : one.call(kind === "write" ? "set" : "append", key, text));
      recording.ok(performance.now(), result ?? null);
      this.completed++;
    } catch (error) {
      const isCertain = (error as { readonly outcome?: string }).outcome === "not-done";
      recording[isCertain ? "fail" : "unknown"](performance.now());
    }
  }

  #oneOf<const T>(all: readonly T[]): T {
    return all[Math.floor(this.#random() * all.length)]!;
  }
}
