import { planOf } from "../../../cluster/coordination/core/replicas/planning.ts";
import { memberOf, NO_STATE, type State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { replicaId } from "../../../cluster/store/server/assignments.ts";
import { Losses } from "../losses.ts";
import { partitionOf, type Process, replicaOf, sleep, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { rewindFollower } from "./rewound_follower.ts";

/** Volume snapshots of one backup are taken within this time. */
const BACKUP_MS = 1_500;
/** The share of seeds in which a leader loses only its last write. */
const LAST_WRITE_CHANCE = 0.1;
/** The share of seeds that end with a rewound follower. */
const FOLLOWER_CHANCE = 0.25;

/**
 * Restores one disk, or all disks to different times. Replicas must converge and keep all later
 * acknowledged writes, and earlier ones too if the other disks are intact.
 */
export class Rollback implements Workload {
  readonly finishMs = 180_000;
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  readonly #acknowledged = new Set<string>();
  /** Changes whenever acknowledged writes may have been lost. */
  #era = 0;
  #serial = 0;
  #latest: State = NO_STATE;
  #rewound: { readonly addr: string; readonly keys: readonly string[] } | undefined;
  /** By partition, the record whose last other replica was already surplus at the crash. */
  readonly #droppingAtCrash = new Map<number, number>();
  #isOver = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#losses = new Losses(world.living);
    const losesLastWrite = world.streams.named("last write")() < LAST_WRITE_CHANCE;
    this.#whenHealthy(() => losesLastWrite ? this.#rewindLastWrite() : this.#backUp());
  }

  committed(state: State): void {
    if (state.version > this.#latest.version) {
      this.#excuseDepartures(this.#latest, state);
      this.#excuseConfirmedDrops(this.#latest, state);
      this.#latest = state;
    }
    for (const partition of this.#losses.committed(state)) this.#forget(partition);
  }

  #forget(partition: number): void {
    this.#era++;
    for (const key of this.#acknowledged) {
      if (partitionOf(key) === partition) this.#acknowledged.delete(key);
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!process.closing && !this.#isOver) {
      await this.#write(process, `${++this.#serial}`);
      await sleep(process, random() * 300);
    }
  }

  #write({ cluster }: Process, key: string): Promise<void> {
    const era = this.#era;
    return cluster.store("s").set(key, key).then(() => {
      if (era === this.#era) this.#acknowledged.add(key);
    }, () => {});
  }

  async finish(): Promise<string | undefined> {
    this.#isOver = true;
    const violation = await this.#checkReplicas();
    const world = this.#world;
    if (violation !== undefined || world.streams.named("follower")() >= FOLLOWER_CHANCE) {
      return violation;
    }
    return await rewindFollower(world) ? await this.#checkReplicas() : undefined;
  }

  async #checkReplicas(): Promise<string | undefined> {
    const processes = [...this.#world.living.values()];
    await sleep(processes[0]!, 2 * TIMES.leaseMs);
    const found = new Map(await Array.fromAsync(processes[0]!.cluster.store("s").list()));
    const lost = this.#acknowledged.values().find((key) => !found.has(key));
    if (lost !== undefined) return `the acknowledged write ${lost} is lost`;
    for (const [partition, { inSync }] of processes[0]!.state!.partitions.entries()) {
      const contents = processes.flatMap((process) => replicaOf(process, partition) ?? [])
        .filter(({ id }) => inSync.some((place) => replicaId(place) === id))
        .map(({ replica }) => replica.entries.keys().sort().join());
      if (new Set(contents).size > 1) return `the replicas of partition ${partition} differ`;
    }
    return undefined;
  }

  /** Nothing reveals a rewound disk once the members with the other in-sync replicas are gone. */
  #excuseDepartures(before: State, after: State): void {
    const { addr, keys = [] } = this.#rewound ?? {};
    for (const key of keys) {
      const partition = partitionOf(key);
      const [only, other] = after.partitions[partition]!.inSync;
      if (other !== undefined || memberOf(after, only?.member ?? "")?.addr !== addr) continue;
      const hasDeparted = before.partitions[partition]!.inSync.some(({ member }) =>
        memberOf(after, member) === undefined
      );
      if (hasDeparted) this.#acknowledged.delete(key);
    }
  }

  /** A member may crash between its confirmation and the commit that makes it the only replica. */
  #excuseConfirmedDrops(before: State, after: State): void {
    for (const [partition, number] of this.#droppingAtCrash) {
      const isNext = before.partitions[partition]!.version === number;
      if (isNext && after.partitions[partition]!.inSync.length === 1) this.#forget(partition);
    }
  }

  #whenHealthy(act: () => void): void {
    const world = this.#world;
    world.after(100 + 400 * world.random(), () => {
      if (this.#isHealthy) act();
      else this.#whenHealthy(act);
    });
  }

  get #isHealthy(): boolean {
    const { living } = this.#world;
    return living.size >= 3 &&
      living.values().every(({ cluster, closing, sim }) =>
        cluster.health.status === "healthy" && !closing && sim.awake
      );
  }

  /** Rewinds a leader before its followers learn that its last write is committed. */
  #rewindLastWrite(): void {
    const world = this.#world;
    const retry = () => this.#whenHealthy(() => this.#rewindLastWrite());
    const key = `${++this.#serial}`;
    const leader = world.living.values().find(({ cluster }) => cluster.isLeader(key));
    if (leader === undefined) return retry();
    const restores = new Map([[leader.addr, world.disks!.get(leader.addr)!.snapshot()]]);
    void this.#write(leader, key).then(() =>
      world.after(0, () => {
        if (!this.#isHealthy) return retry();
        // A follower that kept running would take over.
        for (const other of [...world.living.values()].filter((one) => one.addr !== leader.addr)) {
          world.kill(other);
          world.start(other);
        }
        this.#restoreOne(restores, 0);
      })
    );
  }

  /** Members that have just crashed get no snapshot, and may be voters although health is still good. */
  get #hasLivingMajority(): boolean {
    const living = [...this.#world.living.values()];
    const voters = living.filter(({ strategy }) => strategy?.hasVote).length;
    return voters > this.#latest.members.length - living.length;
  }

  #backUp(): void {
    const world = this.#world;
    if (!this.#hasLivingMajority) return this.#whenHealthy(() => this.#backUp());
    const before = this.#configuration();
    const restores = new Map<string, () => void>();
    for (const addr of world.living.keys()) {
      world.after(BACKUP_MS * world.random(), () => {
        const restore = world.disks!.get(addr)?.snapshot();
        if (restore !== undefined) restores.set(addr, restore);
      });
    }
    world.after(BACKUP_MS, () => {
      // Snapshots that disagree on the voters may have no majority, and then need `recover`.
      if (this.#configuration() !== before) return this.#whenHealthy(() => this.#backUp());
      if (world.chance(0.4)) this.#whenHealthy(() => this.#restoreOne(restores, 0.5));
      else world.after(3_000 * world.random(), () => this.#restoreAll(restores));
    });
  }

  #configuration(): string {
    return [...this.#world.living.values()]
      .map(({ strategy }) => `${strategy?.member} ${strategy?.hasVote}`).sort().join();
  }

  #restoreOne(restores: ReadonlyMap<string, () => void>, drainChance: number): void {
    const world = this.#world;
    const [addr, restore] = [...restores][world.int(restores.size)]!;
    const process = world.living.get(addr);
    if (process === undefined) return;
    world.report(`rewinds the disk of ${process.name}`);
    // Rewinding a partition's only replica loses its latest writes.
    for (const [partition, { inSync }] of this.#latest.partitions.entries()) {
      const [only, other] = inSync.map(({ member }) => member);
      if (only === process.strategy?.member && other === undefined) this.#forget(partition);
    }
    for (const { partition, member } of planOf(this.#latest).surplus) {
      const { version, inSync, leader } = this.#latest.partitions[partition]!;
      const leads = leader?.member === process.strategy?.member && member !== process.name;
      if (leads && inSync.length === 2) this.#droppingAtCrash.set(partition, version);
    }
    world.kill(process);
    restore();
    world.restored();
    // The disk may have stored writes whose acknowledgement is still in flight.
    this.#rewound = { addr, keys: Array.from({ length: this.#serial }, (_, i) => `${i + 1}`) };
    world.start(process);
    if (process.weight > 0 && world.chance(drainChance)) this.#drainAllBut(process.name);
  }

  /** The crashed member still has its session, so the plan makes it the only replica. */
  #drainAllBut(name: string): void {
    const world = this.#world;
    world.report(`drains all but ${name}`);
    for (const other of world.living.values()) {
      if (other.name === name) continue;
      world.call(other, `drain(${other.name})`, (cluster) => cluster.drain(other.name));
    }
  }

  #restoreAll(restores: ReadonlyMap<string, () => void>): void {
    const world = this.#world;
    world.report("restores all disks");
    for (const process of [...world.living.values()]) world.kill(process);
    for (const addr of world.disks!.keys()) if (!restores.has(addr)) world.disks!.delete(addr);
    for (const restore of restores.values()) restore();
    world.restored(this.#latest.version);
    this.#era++;
    this.#acknowledged.clear();
    for (const slot of world.slots.filter(({ addr }) => restores.has(addr))) {
      // Epochs are derived from the wall clock in seconds.
      world.after(1_000 + 2_000 * world.random() ** 2, () => {
        if (!world.living.has(slot.addr)) world.start(slot);
      });
    }
  }
}
