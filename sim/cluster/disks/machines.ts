import type { ClusterOptions } from "../../../cluster/options.ts";
import type { SimulatedHost } from "../../../cluster/coordination/coordination.ts";
import { etcdKeyValue, ExternalStrategy, keysOf } from "../../../cluster/coordination/etcd/mod.ts";
import { SimProcess } from "../../../cluster/coordination/memory/process.ts";
import { RaftStrategy } from "../../../cluster/coordination/raft/raft_strategy.ts";
import { DiskStorage } from "../../../cluster/coordination/storage/disk_storage.ts";
import type { Strategy, StrategyOptions } from "../../../cluster/coordination/strategy.ts";
import type { FileSystem } from "../../../kit/files/file_system.ts";
import type { ProcessTable } from "../../../kit/lock/process_table.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import type { SimDisk } from "../../disk/disk.ts";
import { DatabaseModel } from "../database/model.ts";
import { polledKeyValue } from "../database/polled_key_value.ts";
import { EtcdModel } from "../etcd_model.ts";
import { type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { Volume } from "./volume.ts";

const keys = keysOf("", "simulated");

/** Runs the shipped `DiskStorage` and data journal of each member on one simulated disk. */
export class Machines implements Workload {
  readonly #world: ClusterWorld;
  readonly #volumes: ReadonlyMap<string, Volume>;
  readonly #mounts = new WeakMap<SimProcess, FileSystem>();
  readonly #etcd: EtcdModel;
  readonly #database: DatabaseModel;
  readonly #snapshotEntries: number;
  readonly #segmentBytes: number;
  #pids = 0;
  #locks = 0;
  readonly coordination: "raft" | "etcd" | "postgres";
  /** Whether members that start now have `persist` in place of `dir`. */
  persists: boolean = false;

  /** @param coordination Replaces the strategy that the seed draws. */
  constructor(world: ClusterWorld, coordination?: Machines["coordination"]) {
    this.#world = world;
    this.#volumes = new Map(
      world.slots.map(({ name }) => [name, new Volume(world.streams.named(`disk ${name}`))]),
    );
    this.#etcd = new EtcdModel(world.time, world.random);
    this.#database = new DatabaseModel(world.time, world.random);
    // A lone member switches to `persist`.
    const draw = world.slots.length > 1 ? world.random() : 1;
    this.coordination = coordination ?? (draw < 0.6 ? "raft" : draw < 0.8 ? "etcd" : "postgres");
    // Without compaction, a log still begins where its member was the only voter.
    this.#snapshotEntries = world.chance(0.5) ? 32 : 1_024;
    this.#segmentBytes = world.chance(0.5) ? 4_096 : 65_536;
  }

  volumeOf({ name }: Pick<Slot, "name">): Volume {
    return this.#volumes.get(name)!;
  }

  dataDisks(): ReadonlyMap<string, SimDisk> {
    return new Map(this.#world.slots.map((slot) => [slot.addr, this.volumeOf(slot).disk]));
  }

  /** Cuts a member off from etcd or PostgreSQL. */
  cutFromDatabase({ addr }: Slot, forMs: number): void {
    this.#etcd.cutUntilMs.set(addr, this.#world.time.nowMs + forMs);
  }

  options(): Partial<ClusterOptions> {
    return { weight: 1, ...this.persists && { minReplicas: 1 } };
  }

  disk(slot: Slot, sim: SimProcess, random: Prng): SimulatedHost["openDisk"] {
    // Restores rely on a wall clock that has not gone back, and each process's has its own rate.
    sim.setWall(new SimProcess(this.#world.time).wallMs() - sim.wallMs());
    if (this.persists) return undefined;
    const files = this.volumeOf(slot).mount(sim, random() < 0.6 ? 0.25 : 15 * random());
    this.#mounts.set(sim, files);
    return () => files;
  }

  strategy(options: StrategyOptions, { addr, sim }: Process): Strategy {
    const { leaseMs } = TIMES;
    const stores = this.#storage(options, sim);
    if (this.coordination === "raft") {
      const snapshotEntries = this.#snapshotEntries;
      return new RaftStrategy({
        ...options,
        leaseMs,
        snapshotEntries,
        stores: stores!,
        dir: "dir",
      });
    }
    const client = this.#etcd.client(addr, sim);
    return new ExternalStrategy({
      ...options,
      leaseMs,
      keyValue: this.coordination === "etcd" ? etcdKeyValue(client) : polledKeyValue(
        client,
        this.#world.streams.named(`stamps ${addr} ${this.#world.time.nowMs}`),
      ),
      keys,
      stores,
      storage: stores === undefined ? this.#database.client(sim) : undefined,
    });
  }

  #storage({ name, clusterName }: StrategyOptions, sim: SimProcess): DiskStorage | undefined {
    const files = this.#mounts.get(sim);
    if (files === undefined) return undefined;
    const { time, streams } = this.#world;
    const pid = ++this.#pids;
    const random = streams.named(`storage ${pid}`);
    return new DiskStorage({
      directory: ".",
      name,
      clusterName,
      files,
      log: {
        segmentBytes: this.#segmentBytes,
        reserveBytes: 512,
        now: sim.clock.now,
        processes: this.#processTable(pid),
        environment: {
          defer: (act) => time.defer(() => sim.run(act)),
          setTimer: sim.clock.setTimer,
          randomBytes: (length) => Uint8Array.from({ length }, () => 256 * random()),
        },
      },
    });
  }

  /** A machine runs one process at a time. */
  #processTable(pid: number): ProcessTable {
    return {
      self: () => Promise.resolve({ pid, began: "", boot: "", nonce: `${1e6 + ++this.#locks}` }),
      runs: (owner) => Promise.resolve(owner.pid === pid),
      pause: () => Promise.resolve(),
    };
  }
}
