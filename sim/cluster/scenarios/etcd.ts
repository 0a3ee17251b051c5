import { etcdKeyValue, ExternalStrategy, keysOf } from "../../../cluster/coordination/etcd/mod.ts";
import type { ClusterBug } from "../../planted/cluster.ts";
import { EtcdModel } from "../etcd_model.ts";
import { PersistentStorage } from "../persistent_storage.ts";
import { TIMES } from "../process.ts";
import type { Scenario, Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { scenario as members } from "./members.ts";

const keys = keysOf("/clusterkit", "simulated");
const ENTRIES = ["a", "b", "c", "d", "e", "f"];

/** Owns a run's etcd model and injects faults into it. */
class EtcdFaults implements Workload {
  readonly #world: ClusterWorld;
  readonly model: EtcdModel;
  #faultsEnded = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.model = new EtcdModel(world.time, world.random);
    if (world.chance(0.3)) this.model.latencyMs = 20 * world.random();
    if (world.chance(0.8)) void this.#disturb();
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  unsettled(): string | undefined {
    const { untilMs, cutUntilMs } = this.model;
    const endMs = Math.max(...Object.values(untilMs), ...cutUntilMs.values());
    return this.#world.time.nowMs < endMs ? "an etcd fault is still active" : undefined;
  }

  /** Liveness checks, which must start from a healthy cluster. */
  async finish(): Promise<string | undefined> {
    await this.#wait(2 * TIMES.leaseMs);
    await this.#settled();
    const draw = this.#world.random();
    return await (draw < 0.2 ? this.#outage() : draw < 0.4 ? this.#loneController() : this.#loss());
  }

  #wait(ms: number): Promise<void> {
    const { time } = this.#world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, resolve));
  }

  async #settled(): Promise<void> {
    while (this.#world.unsettled() !== undefined) await this.#wait(250);
  }

  async #disturb(): Promise<void> {
    const world = this.#world;
    const { model } = this;
    for (;;) {
      await this.#wait(world.random() * 4_000);
      if (this.#faultsEnded) return;
      const untilMs = world.time.nowMs + world.random() ** 2 * 5_000;
      const { addr, name } = world.slots[world.int(world.slots.length)]!;
      const fault = (["away", "full", "flaky", "cut", "cut", "watch"] as const)[world.int(6)]!;
      world.report(`etcd-${fault} ${fault === "cut" ? name : "all"} until ${untilMs.toFixed(0)}`);
      if (fault === "cut") model.cutUntilMs.set(addr, untilMs);
      else if (fault === "watch") model.dropWatches(world.chance(0.5));
      else model.untilMs[fault] = untilMs;
      model.write([["/another/user", new Uint8Array(1)]]);
      if (world.chance(0.3)) model.compact();
    }
  }

  async #outage(): Promise<string | undefined> {
    const { living, time } = this.#world;
    const sessions = () => [...living.values()].map(({ strategy }) => strategy!.session).join();
    const before = sessions();
    this.#world.report("etcd-outage");
    this.model.untilMs.away = time.nowMs + 1.5 * TIMES.evictAfterMs;
    // A member that was recently slow has a longer lease on record.
    const records = [...living.values()].flatMap(({ state }) => state?.members ?? []);
    await this.#wait(1.1 * Math.max(TIMES.leaseMs, ...records.map(({ leaseMs = 0 }) => leaseMs)));
    if ([...living.values()].some(({ strategy }) => strategy!.holdsLease)) {
      return "leads without etcd";
    }
    await this.#settled();
    return sessions() === before ? undefined : "an etcd outage ended a session";
  }

  async #loneController(): Promise<string | undefined> {
    const world = this.#world;
    const all = [...world.living.values()];
    const lone = all.find(({ strategy }) => strategy!.controller?.self)!;
    world.report(`etcd-only for the controller ${lone.name}`);
    world.isolate(lone);
    await this.#wait(3 * TIMES.leaseMs);
    const out = all.find((one) => one !== lone && !one.strategy!.holdsLease);
    return out && `${out.name} has no session, although only ${lone.name} is isolated`;
  }

  /** etcd loses data while one member restarts, is paused, or is late to reach it. */
  async #loss(): Promise<string | undefined> {
    const world = this.#world;
    const { model } = this;
    const slot = world.slots[world.int(world.slots.length)]!;
    const victim = world.living.get(slot.addr)!;
    const { cluster } = [...world.living.values()].find((one) => one !== victim)!;
    const backup = world.chance(0.3) ? 0 : world.int(model.revision);
    for (const key of ENTRIES) await cluster.store("kept").set(key, key);
    await cluster.setting("kept").set(true);
    world.durability.harmed();
    if (world.chance(0.2)) {
      world.report("etcd-deleted");
      model.write(
        [keys.state, keys.controller].slice(0, 1 + world.int(2)).map((key) => [key, undefined]),
      );
    } else {
      world.report(`etcd-restored to ${backup} of ${model.revision}`);
      model.untilMs.away = world.time.nowMs + 1.1 * TIMES.leaseMs;
      model.restore(backup);
      // Other clients may advance the revision back to its previous value.
      for (let more = world.int(300); more > 0; more--) model.write([]);
    }
    const draw = world.random();
    if (draw < 0.4 && cluster.partitions.every(({ replicas }) => replicas.length > 1)) {
      await this.#wait(TIMES.leaseMs / 2);
      world.kill(victim);
      world.start(slot);
    } else if (draw < 0.6) world.pause(victim, 3_000 * world.random(), false);
    else if (draw < 0.8) model.cutUntilMs.set(slot.addr, world.time.nowMs + 3_000);
    await this.#wait(3 * TIMES.leaseMs);
    await this.#settled();
    for (const { name, cluster } of world.living.values()) {
      if (cluster.setting("kept").value !== true) return `${name} has lost a setting`;
    }
    for (const key of ENTRIES) {
      if (await cluster.store("kept").get(key) !== key) return `the entry ${key} is lost`;
    }
    return undefined;
  }
}

function bug(name: string, what: string, [file, search, replace]: readonly string[]): ClusterBug {
  return {
    name,
    what,
    patches: [{ file: `cluster/coordination/${file}`, search: search!, replace: replace! }],
  };
}

/** The workloads of `members`, coordinated through a model of etcd. */
export const scenario: Scenario = {
  workloads: (world) => [...members.workloads(world), new EtcdFaults(world)],
  strategy(options, { addr, sim }, { workloads, disks }) {
    const { model } = workloads.find((one) => one instanceof EtcdFaults)!;
    if (disks?.has(addr) === false) disks.set(addr, new PersistentStorage());
    const keyValue = etcdKeyValue(model.client(addr, sim));
    const { leaseMs } = TIMES;
    return new ExternalStrategy({ ...options, leaseMs, keyValue, keys, stores: disks?.get(addr) });
  },
  bugs: [
    bug("etcd-unverified", "The controller renews sessions without reading its key.", [
      "external/term.ts",
      "return await this.key.verify();",
      "return true;",
    ]),
    bug("etcd-unfenced", "The controller continues after a failed compare-and-swap.", [
      "external/controller_key.ts",
      "(swap, signal)) this.end();",
      "(swap, signal)) break;",
    ]),
    bug("etcd-outage-is-silence", "An etcd outage expires sessions.", [
      "external/term.ts",
      "now: () => key.answeredMs",
      "now: () => clock.now()",
    ]),
    bug("etcd-backup-adopted", "Members adopt a state that is older than their own.", [
      "external/core/history.ts",
      'if (known.version > version) return "lost";',
      "",
    ]),
    bug("etcd-lone-controller", "A controller that no member can reach does not step down.", [
      "external/survey.ts",
      "return agreeing > 0 &&",
      "return agreeing < 0 &&",
    ]),
    bug("etcd-stalled-watch", "A watch that has stalled is trusted.", [
      "etcd/client/mirror.ts",
      "if (await this.#isCurrent({}, signal))",
      "if (!signal.aborted)",
    ]),
  ],
};
