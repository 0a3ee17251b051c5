import type { ClusterClient } from "../../../cluster/client/client.ts";
import { channel } from "../../../cluster/services/messaging.ts";
import type { SimClient } from "../clients/client.ts";
import type { Clients } from "../clients/clients.ts";
import type { Slot } from "../world.ts";
import { deploy } from "./drills.ts";
import type { Fleet } from "./fleet.ts";

/** It is a member's retry age, and exceeds every outage of the drills. */
const TIMEOUT_MS = 60_000;
/** A burst has one step for each hop, and outlasts a client's move. */
const BURST_STEPS = 30;
const DELIVERY_MS = 5_000;

/** Runs a drill under a client's traffic, and then replaces the members that serve the client. */
export async function deployWithClient(fleet: Fleet, clients: Clients): Promise<undefined> {
  const client = clients.start(TIMEOUT_MS);
  const traffic = new ClientTraffic(fleet, client, await client.connected);
  await traffic.during(() => deploy(fleet));
  await traffic.during(async () => {
    for (const member of client.members) {
      await fleet.ready(fleet.create(1));
      await fleet.delete([member]);
    }
  });
}

/**
 * No write or add fails, each applies once and in order, and no message arrives twice. Unless a
 * member crashes, no publish fails either, and every message arrives.
 */
class ClientTraffic {
  readonly #fleet: Fleet;
  readonly #client: SimClient;
  readonly #cluster: ClusterClient;
  readonly #calls: Promise<unknown>[] = [];
  readonly #undelivered = new Set<string>();
  /** The first failure that only a crash excuses. */
  #loss: string | undefined;
  #steps = 0;

  constructor(fleet: Fleet, client: SimClient, cluster: ClusterClient) {
    this.#fleet = fleet;
    this.#client = client;
    this.#cluster = cluster;
    fleet.onEnd = (slots) => {
      const isAffected = client.members.some((one) => slots.some(({ addr }) => addr === one.addr));
      if (isAffected) this.#calls.push(this.#burst(slots));
    };
  }

  async during(drill: () => Promise<unknown>): Promise<void> {
    const fleet = this.#fleet, { world } = fleet, { crashes } = world.counts;
    this.#undelivered.clear();
    this.#loss = undefined;
    const subscription = await this.#cluster.channel<string>("news").subscribe((message) => {
      if (!this.#undelivered.delete(message)) world.fail(`a subscriber got ${message} twice`);
    });
    const ended = drill().then(() => true);
    do this.#step([]); while (
      !await Promise.race([ended, world.wait(4_000 * this.#client.random())])
    );
    while (this.#calls.length > 0) await this.#calls.shift();
    const { waiting } = await this.#cluster.queue("mail").stats();
    if (waiting !== this.#steps) throw new Error(`${this.#steps} adds left ${waiting} tasks`);
    if (world.counts.crashes === crashes) {
      await fleet.within(DELIVERY_MS, () => {
        const [missed] = this.#undelivered;
        return this.#loss ?? (missed && `a subscriber missed ${missed}`);
      });
    } else await world.wait(DELIVERY_MS);
    subscription.close();
  }

  async #burst(ending: readonly Slot[]): Promise<void> {
    const { world } = this.#fleet;
    for (let left = BURST_STEPS; left > 0; left--) {
      this.#step(ending);
      await world.wait(world.network.latencyMs());
    }
  }

  #step(ending: readonly Slot[]): void {
    const { world, running } = this.#fleet, cluster = this.#cluster, step = ++this.#steps;
    const written = Promise.all([
      cluster.store<number>("counters").increment("steps"),
      cluster.queue("mail").add(step),
    ]);
    this.#calls.push(written.then(
      ([{ value }]) => value === step || world.fail(`a client counted ${value} at step ${step}`),
      (error) => world.fail(`a client's call failed: ${error}`),
    ));
    this.#publish(cluster.channel("news"), `message ${step} of the client`);
    const member = running.find(({ addr, closing, cluster }) =>
      !closing && cluster.health.ready && !ending.some((slot) => slot.addr === addr)
    );
    if (member) this.#publish(channel(member.cluster, "news"), `message ${step} of ${member.name}`);
  }

  #publish(news: { publish(message: string): Promise<void> }, message: string): void {
    this.#undelivered.add(message);
    news.publish(message).catch((error) => {
      this.#loss ??= `a subscriber missed ${message}, which failed: ${error}`;
    });
  }
}
