import type { ClusterClient } from "../../../cluster/client/client.ts";
import type { State } from "../../../cluster/coordination/core/state.ts";
import { Losses } from "../losses.ts";
import { keyIn, PARTITIONS, REPLICAS, runtimeOf, sleep, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import { checkCallOrder } from "../store/models.ts";
import type { SimClient } from "./client.ts";
import type { Clients } from "./clients.ts";

const SESSION = "x".repeat(16_000);

/** Checks a client's call order under faults. In the healed cluster, it checks the cost of its writes and a failover. */
export class ClientStoreCalls implements Workload {
  readonly #clients: Clients;
  readonly #client: SimClient;
  readonly #losses: Losses;
  /** The series of calls in progress. */
  #series: { readonly partition: number; isLost: boolean } | undefined;
  #faultsEnded = false;

  constructor(clients: Clients, client: SimClient) {
    this.#clients = clients;
    this.#client = client;
    this.#losses = new Losses(clients.world.living);
    client.run(async (cluster) => {
      for (let serial = 0; !this.#faultsEnded; serial++) {
        await this.#runSeries(cluster, serial);
        await sleep(client, 2_000 * client.random());
      }
    });
  }

  committed(state: State): void {
    const lost = this.#losses.committed(state);
    if (this.#series !== undefined) this.#series.isLost ||= lost.includes(this.#series.partition);
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  unsettled(): string | undefined {
    return this.#series && `${this.#client.name} waits for its calls`;
  }

  async finish(): Promise<string | undefined> {
    const client = this.#clients.start(30_000);
    const cluster = await client.connected;
    return this.#clients.world.chance(0.3)
      ? await this.#checkSaves(cluster)
      : await this.#checkFailover(client, cluster);
  }

  async #runSeries(cluster: ClusterClient, serial: number): Promise<void> {
    const { world } = this.#clients, client = this.#client, { random } = client;
    const series = { partition: world.int(PARTITIONS), isLost: false };
    const key = keyIn(series.partition, `${serial}/`);
    const expect = (holds: boolean, violation: string) => {
      world.count("operations");
      if (series.isLost) return;
      world.count("checked");
      if (!holds) world.fail(`call order of ${client.name} on ${key}: ${violation}`);
    };
    this.#series = series;
    if (random() < 0.3) this.#clients.injectFault(client);
    if (random() < 0.7) {
      await checkCallOrder(key, { cluster, random, expect, sleep: (ms) => sleep(client, ms) });
    } else {
      const store = cluster.store<number>("sessions");
      const [, deleted, , kept] = await Promise.allSettled([
        store.update(key, () => 1),
        Promise.all([store.delete(key), store.get(key)]),
        store.clear({ prefix: key }),
        store.set(key, 2),
      ]);
      if (deleted.status === "fulfilled") {
        expect(deleted.value[1] === undefined, "a delete was undone");
      }
      if (kept.status === "fulfilled") {
        await store.get(key).then((value) => expect(value === 2, "a set was undone"), () => {});
      }
    }
    this.#series = undefined;
  }

  async #checkSaves(cluster: ClusterClient): Promise<string | undefined> {
    const { world } = this.#clients, store = cluster.store<string>("sessions");
    const members = [...world.living.values()];
    const measure = () =>
      members.map((one) => runtimeOf(one)!.data.replicas.usage.deduplicationBytes);
    const before = measure();
    await store.set("saved", SESSION);
    await store.update("saved", (old) => `${old}.`);
    await cluster.close();
    await world.wait(TIMES.leaseMs);
    const bytes = Math.max(...measure().map((after, at) => after - before[at]!));
    return bytes < SESSION.length / 2
      ? undefined
      : `a client's saves left ${bytes} bytes of records`;
  }

  /** Within the client's timeout, a failover is only a delay. */
  async #checkFailover(client: SimClient, cluster: ClusterClient): Promise<string | undefined> {
    const { world } = this.#clients, store = cluster.store<number>("counters");
    const results: Promise<unknown>[] = [];
    for (let at = 0; at < 12; at++) {
      results.push(store.increment("hits").then(({ value }) => value, String));
      await sleep(client, 2 * world.random() * world.network.latencyMs());
      if (at !== 6) continue;
      const member = client.members[0]!;
      const voters = [...world.living.values()].filter(({ strategy }) => strategy!.hasVote);
      const isSpare = Math.min(voters.length, member.cluster.replicas("hits").length) >= REPLICAS;
      const fault = isSpare ? (["kill", "isolate"] as const)[world.int(3)] : undefined;
      world.report(`drills: ${fault ?? "disconnect"} ${member.name}, which serves ${client.name}`);
      if (fault === undefined) client.disconnect();
      else world[fault](member);
    }
    const counts = await Promise.all(results);
    const error = counts.find((count) => typeof count === "string");
    if (error !== undefined) return `a client's write failed in a failover: ${error}`;
    if (counts.some((count, at) => count !== at + 1)) {
      return `a client counted ${counts} in a failover`;
    }
  }
}
