/**
 * An application that keeps its own sets of numbers, and replicates its writes as the manual says.
 * Hooks or a provider copy them. Its requests take their own time, apart from the cluster's messages.
 *
 * @module
 */
import type { ClusterOptions, DataProvider, Hooks, Member } from "../../../cluster/mod.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import type { PartitionId } from "../../../cluster/coordination/placement/mod.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { PARTITIONS, type Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { Threads } from "../threads/threads.ts";
import type { ClusterWorld } from "../world.ts";

/** A member's writes of each partition. */
type Tables = readonly Set<number>[];

/** Checks that every in-sync replica has each acknowledged write, unless the cluster reported a loss since. */
export class OwnData implements Workload {
  readonly #world: ClusterWorld;
  readonly #threads: Threads | undefined;
  readonly #replicas: number;
  readonly #usesProvider: boolean;
  readonly #tables = new WeakMap<Process, Tables>();
  readonly #acknowledged: number[][] = Array.from({ length: PARTITIONS }, () => []);
  /** The writes of each partition up to this number began before its last loss. */
  readonly #lostUpTo: number[] = new Array(PARTITIONS).fill(0);
  /** The latest state of any member. */
  #state: State | undefined;
  #writes = 0;
  #faultsEnded = false;

  constructor(world: ClusterWorld, threads: Threads | undefined) {
    this.#world = world;
    this.#threads = threads;
    this.#replicas = 2 + world.int(2);
    this.#usesProvider = world.chance(0.4);
    // Some messages are much slower than others, so that members learn of a change at different times.
    const random = world.streams.named("delayed views");
    world.network.latencyMs = () => 0.25 + 80 * random() ** 6;
  }

  options(process: () => Process, random: Prng): Partial<ClusterOptions> {
    const replicas = this.#replicas;
    return this.#usesProvider
      ? { replicas, provide: this.#provider(process) }
      : { replicas, hooks: this.#hooks(process, random) };
  }

  attach(process: Process): void {
    this.#tables.set(process, Array.from({ length: PARTITIONS }, () => new Set()));
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!this.#faultsEnded || this.#world.unsettled() !== undefined) {
      await this.#sleep(process, 40 * random());
      for (const { id } of process.cluster.partitions) {
        if (random() < 0.5) void this.#write(process, id, random);
      }
    }
  }

  committed(state: State): void {
    const before = this.#state;
    if (before !== undefined && state.version <= before.version) return;
    this.#state = state;
    state.partitions.forEach((record, partition) => {
      const old = before?.partitions[partition];
      const isLost = before?.cluster !== state.cluster || record.inSync.length === 0 ||
        record.lossVersion !== old?.lossVersion;
      if (isLost) {
        this.#acknowledged[partition] = [];
        this.#lostUpTo[partition] = this.#writes;
      } else if (record.version !== old?.version) this.#world.fail(this.#check(partition));
    });
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  finish(): string | undefined {
    return this.#acknowledged.map((_, partition) => this.#check(partition)).find(Boolean);
  }

  /** The manual's recipe. */
  async #write(process: Process, id: PartitionId, random: Prng): Promise<void> {
    const { cluster } = process;
    const token = cluster.leadership(id)?.token;
    if (token === undefined) return;
    const write = ++this.#writes;
    const send = (to: Member) =>
      this.#request(process, to, random, (tables) => tables[id]!.add(write));
    try {
      let partition;
      do {
        partition = cluster.partitions[id]!;
        await Promise.all(partition.replicas.map(send));
        if (partition.adding?.live) await send(partition.adding);
      } while (partition !== cluster.partitions[id]);
    } catch {
      return this.#world.count("failed writes");
    }
    if (cluster.leadership(id)?.token !== token || write <= this.#lostUpTo[id]!) return;
    this.#acknowledged[id]!.push(write);
    this.#world.count("acknowledged writes");
  }

  #hooks(process: () => Process, random: Prng): Hooks {
    return {
      partitionAssigned: async ({ partition, from, signal }) => {
        const table = this.#tableOf(process(), partition);
        table.clear();
        if (from.length === 0) return;
        this.#beginCopy(process(), partition, signal);
        const source = from[Math.floor(random() * from.length)]!;
        const writes = await this.#request(process(), source, random, (tables, { cluster }) => {
          if (!cluster.isReplica(partition)) throw new Error("the source has no replica");
          return [...tables[partition]!];
        });
        if (!this.#faultsEnded && random() < 0.05) this.#outlastLease(process(), random);
        if (random() < 0.5) await this.#sleep(process(), 3_000 * random() ** 4);
        for (const write of writes) table.add(write);
      },
      partitionUnassigned: ({ partition }) => this.#tableOf(process(), partition).clear(),
    };
  }

  #provider(process: () => Process): DataProvider {
    return {
      durable: false,
      export: (partition) => [["writes", JSON.stringify([...this.#tableOf(process(), partition)])]],
      import: async (partition, entries, { signal }) => {
        this.#beginCopy(process(), partition, signal);
        for await (const [, writes] of entries) {
          const table = this.#tableOf(process(), partition);
          for (const write of JSON.parse(String(writes))) table.add(write);
        }
      },
      remove: (partition) => this.#tableOf(process(), partition).clear(),
    };
  }

  #beginCopy(process: Process, partition: PartitionId, signal: AbortSignal): void {
    this.#world.count("copies");
    const { lagging, addingVersion = 0 } = this.#state!.partitions[partition]!;
    // A call that is older than the latest change of `adding` is void, and about to be aborted.
    const isVoid = process.cluster.version < addingVersion || !lagging.some(isOf(process));
    if (signal.aborted || isVoid) return;
    for (const { name, cluster, sim } of this.#world.living.values()) {
      if (!sim.awake || !cluster.isLeader(partition)) continue;
      if (cluster.partitions[partition]!.adding?.name === process.name) continue;
      this.#world.fail(`${process.name} copies ${partition} before ${name} sees it as adding`);
    }
  }

  /** Pauses a member in the middle of a copy, until the leader has stopped sending it writes. */
  #outlastLease(process: Process, random: Prng): void {
    const ms = 1_500 + 1_500 * random();
    this.#world.report(`pauses ${process.name} in a copy for ${ms.toFixed(0)} ms`);
    process.sim.pause(ms);
    process.pausedUntilMs = Math.max(process.pausedUntilMs, this.#world.time.nowMs + ms);
    process.healthySinceMs = Math.max(process.healthySinceMs, process.pausedUntilMs);
  }

  #check(partition: number): string | undefined {
    for (const process of this.#world.living.values()) {
      const isInSync = this.#state!.partitions[partition]!.inSync.some(isOf(process));
      // A restarted process inherits its member's replicas only until its first session.
      if (!isInSync || !this.#hasSession(process)) continue;
      const table = this.#tableOf(process, partition);
      const missing = this.#acknowledged[partition]!.filter((write) => !table.has(write));
      this.#world.count("checked replicas");
      if (missing.length === 0) continue;
      return `${process.name} is in sync for ${partition}, and lacks ${missing.length} acknowledged writes, such as ${
        missing[0]
      }`;
    }
  }

  #hasSession({ strategy }: Process): boolean {
    return this.#state!.members.some(({ session }) => session?.number === strategy?.session);
  }

  /** Runs a request in another member's application, with a delay each way. */
  async #request<T>(
    from: Process,
    to: Member,
    random: Prng,
    handle: (tables: Tables, process: Process) => T,
  ): Promise<T> {
    const world = this.#world;
    const delay = () => this.#sleep(from, 150 * random() ** 8);
    await delay();
    const target = world.living.get(to.addr);
    const isAwake = target?.sim.awake && this.#threads?.applicationOf(target)?.awake !== false;
    if (!isAwake || !world.reaches(from.addr, to.addr)) throw new Error("the request was lost");
    const response = handle(this.#tables.get(target)!, target);
    await delay();
    if (!world.reaches(to.addr, from.addr)) throw new Error("the response was lost");
    return response;
  }

  #tableOf(process: Process, partition: number): Set<number> {
    return this.#tables.get(process)![partition]!;
  }

  /** Waits on the application's thread. */
  #sleep(process: Process, ms: number): Promise<void> {
    const { clock } = this.#threads?.applicationOf(process) ?? process.sim;
    return new Promise((resolve) => void clock.setTimer(ms, resolve));
  }
}

function isOf({ strategy }: Process): (replica: { readonly member: string }) => boolean {
  return ({ member }) => member === strategy?.member;
}
