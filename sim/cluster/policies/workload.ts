import {
  NO_STATE,
  type PolicyKind,
  policyNamed,
  type State,
} from "../../../cluster/coordination/core/state.ts";
import { queue, type QueueClient, type QueueOptions } from "../../../cluster/services/messaging.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import { POLICY_KINDS } from "../../../cluster/store/policies/gate.ts";
import { reclaimerOf } from "../../../cluster/store/policies/reclaimer.ts";
import type { Store, StoreOptions } from "../../../cluster/store/types.ts";
import type { SimClient } from "../clients/client.ts";
import type { Clients } from "../clients/clients.ts";
import { Losses } from "../losses.ts";
import { PARTITIONS, type Process, runtimeOf, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

const EXPECTED_ERRORS = ["ClusterError", "StoppedError"];

/** The handles of a member or a client. */
interface Handles {
  store(name: string, options?: StoreOptions): Pick<Store<number>, "set" | "delete">;
  queue(name: string, options?: QueueOptions): Pick<QueueClient<number>, "add" | "remove">;
}

/**
 * Members and clients fill and empty their stores and queues, while all members keep reclaiming every
 * policy. Data never exists without the policy that its writer has declared, and a policy is never
 * dropped while its name has data, even from a writer that has declared none.
 */
export class PolicyWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #losses: Losses;
  #state: State = NO_STATE;
  /** It grows with each loss of data and each bootstrap, across which nothing is guaranteed. Names end with it. */
  #breaks = 0;
  #writers = 0;
  /** The names whose only writer declares their policy. */
  #declared = new Set<string>();
  #faultsEnded = false;

  constructor(clients: Clients) {
    this.#world = clients.world;
    this.#losses = new Losses(clients.world.living);
    for (const sim of [clients.start(), clients.startFaulty()]) {
      sim.run((client) => this.#write(sim, client as Handles));
    }
  }

  async run(process: Process): Promise<void> {
    const { cluster } = process;
    await Promise.all([
      this.#write(process, {
        store: (name, options) => cluster.store(name, options),
        queue: (name, options) => queue(cluster, name, options),
      }),
      ...POLICY_KINDS.map((kind) => this.#reclaim(process, kind)),
    ]);
  }

  committed(state: State): void {
    const previous = this.#state;
    if (state.version <= previous.version) return;
    this.#state = state;
    const isRecovering = state.partitions.some(({ recovering }) => recovering);
    if (
      this.#losses.committed(state).length > 0 || state.cluster !== previous.cluster || isRecovering
    ) {
      this.#breaks++;
      this.#declared = new Set();
    }
    for (const kind of POLICY_KINDS) {
      for (const { name } of state[kind] === previous[kind] ? [] : previous[kind] ?? []) {
        if (!name.endsWith(`-${this.#breaks}`) || policyNamed(state, kind, name)) continue;
        this.#world.count("reclaimed policies");
        if (this.#hasData(kind, name)) {
          this.#world.fail(`${name} has data without its policy, which was dropped`);
        }
      }
    }
  }

  checkInvariants(): string | undefined {
    for (const name of this.#declared) {
      const kind = name.startsWith("stores") ? "stores" : "queues";
      if (policyNamed(this.#state, kind, name) === undefined && this.#hasData(kind, name)) {
        return `${name} has data without its policy, which was not restored`;
      }
    }
    return undefined;
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  #hasData(kind: PolicyKind, name: string): boolean {
    for (const process of this.#world.living.values()) {
      if (!process.sim.awake) continue;
      const data = runtimeOf(process)?.data;
      for (let partition = 0; partition < PARTITIONS; partition++) {
        const entries = data?.leaderOf(partition)?.replica.entries;
        const bytes = kind === "stores"
          ? entries?.bytesOf(storeNamespace(name))
          : entries?.bytesOfQueue(name);
        if (bytes && data!.leading(partition)) return true;
      }
    }
    return false;
  }

  async #write(process: Process | SimClient, handles: Handles): Promise<void> {
    const world = this.#world, writer = ++this.#writers;
    await this.#repeat(process, 300, async () => {
      const kind = POLICY_KINDS[world.int(2)]!, isShared = world.chance(0.3);
      const name = `${kind}-${isShared ? "shared" : writer}-${this.#breaks}`;
      const declares = !isShared || writer % 2 === 0;
      if (!isShared) this.#declared.add(name);
      if (kind === "stores") {
        const store = handles.store(name, declares ? { evict: "lru" } : undefined);
        await store.set("key", 1);
        await sleep(process, 100 * world.random());
        await store.delete("key");
      } else {
        const tasks = handles.queue(name, declares ? { perKey: { concurrency: 2 } } : undefined);
        await tasks.add(1, { id: "task", key: name });
        await sleep(process, 100 * world.random());
        await tasks.remove("task", { key: name });
      }
      world.count("writes under policies");
    });
  }

  async #reclaim(process: Process, kind: PolicyKind): Promise<void> {
    await this.#repeat(process, 1_000, async () => {
      const runtime = runtimeOf(process)!;
      const names = runtime.state[kind]?.map(({ name }) => name) ?? [];
      if (names.length > 0) await reclaimerOf(runtime, kind).reclaim(names, "mark");
    });
  }

  async #repeat(
    process: Process | SimClient,
    maxGapMs: number,
    act: () => Promise<void>,
  ): Promise<void> {
    while (!this.#faultsEnded && !("closing" in process && process.closing)) {
      await act().catch((error) => {
        if (!EXPECTED_ERRORS.includes(error.name)) throw error;
      });
      await sleep(process, maxGapMs * this.#world.random());
    }
  }
}
