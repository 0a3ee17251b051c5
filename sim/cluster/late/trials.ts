/**
 * One trial for each kind of request that changes anything. It delays that request, makes later calls,
 * lets the request arrive, and returns what has changed.
 *
 * @module
 */
import { Channels, Connection } from "../../../cluster/services/bullmq/api/connection.ts";
import type { ClusterClient } from "../../../cluster/client/client.ts";
import { lists } from "../../../cluster/services/collections/mod.ts";
import { jobServiceOf } from "../../../cluster/services/jobs/engine/job_service.ts";
import { coordinator, exclusive } from "../../../cluster/services/jobs/mod.ts";
import { channel, queue } from "../../../cluster/services/messaging.ts";
import { HIT_LIMIT } from "../../../cluster/store/caller/arguments.ts";
import { CLAIMS } from "../../../cluster/store/core/keys.ts";
import { linkThrough } from "../bullmq/client.ts";
import type { SimClient } from "../clients/client.ts";
import { partitionOf, type Process, replicaOf, runtimeOf } from "../process.ts";
import type { ClusterWorld } from "../world.ts";

/** What a trial runs on. Its `name` is that of its lock, queue, store or key, and nothing else has it. */
export interface Trial {
  readonly name: string;
  readonly world: ClusterWorld;
  /** Whether the faults had ended when it began. */
  readonly isHealthy: boolean;
  readonly sim: SimClient;
  readonly client: ClusterClient;
  readonly member: Process;
  /** Holds the next request of that process which has the trial's name and these words. */
  delay(sender: { readonly addr: string }, ...words: readonly string[]): void;
  /** Often gives the partition of the trial's name another leader. */
  changeLeader(): Promise<void>;
  /** Lets the request arrive and take effect. */
  deliver(): Promise<void>;
}

/** The kind of objects that all members declare. */
export const CELL = "cell";
export interface Cell {
  set(value: number): void;
  get(): number | undefined;
}

/** Resolves to the violation, if there is one. */
type Run = (trial: Trial) => Promise<string | false | undefined>;

export const TRIALS: Readonly<Record<string, Run>> = {
  async lock({ name, world, sim, client, member, delay, changeLeader, deliver }) {
    delay(sim, "acquire");
    await client.exclusive(name, () => {});
    const token = await exclusive(member.cluster, name, ({ token }) => token);
    await changeLeader();
    await deliver();
    return world.living.values().some((one) =>
      !one.closing && runtimeOf(one) !== undefined &&
      jobServiceOf(runtimeOf(one)!).inventory.clientTickets
        .some(({ grant }) => grant.name === name && grant.token > token)
    ) && "a released lock was taken again";
  },

  async pause({ name, sim, client, delay, deliver }) {
    const handle = client.queue(name), isPaused = sim.random() < 0.3;
    if (isPaused) await handle.pause();
    delay(sim, isPaused ? '"resume"' : '"pause"');
    const calls = isPaused ? [handle.resume, handle.pause] : [handle.pause, handle.resume];
    if (sim.random() < 0.5) await Promise.all(calls.map((call) => call()));
    else for (const call of calls) await call();
    await deliver();
    return await handle.isPaused() !== isPaused && "the earlier of pause() and resume() won";
  },

  async "queue policy"({ name, sim, client, member, delay, deliver }) {
    delay(sim, '"configure"');
    for (const keepResultMs of [1_000, 2_000]) {
      await client.queue(name, { keepResultMs }).isPaused();
    }
    await deliver();
    await queue(member.cluster, name).isPaused();
    const { policy } = member.state!.queues?.find((one) => one.name === name) ?? {};
    return policy?.keepResultMs !== 2_000 && "a queue's earlier policy came back";
  },

  async "store policy"({ name, world, isHealthy, sim, client, member, delay, deliver }) {
    const maxBytesOf = () => member.state!.stores?.find((one) => one.name === name)?.maxBytes;
    // The policy to which the client changes may be in force already.
    if (sim.random() < 0.5) await member.cluster.store(name, { maxBytes: 2e6 }).get("key");
    await world.wait(300);
    delay(sim, "storePolicy");
    for (const maxBytes of [1e6, 2e6]) {
      client.store(name, { maxBytes });
      await world.wait(1);
    }
    await client.store(name).get("key");
    // No call waits for a store's policy.
    await world.wait(1_500);
    if (!isHealthy || maxBytesOf() !== 2e6) return undefined;
    await deliver();
    return maxBytesOf() !== 2e6 && "a store's earlier policy came back";
  },

  async write({ name, sim, client, delay, changeLeader, deliver }) {
    const store = client.store<number>("numbers");
    delay(sim);
    await store.set(name, 1);
    await store.increment(name);
    await changeLeader();
    await deliver();
    return await store.get(name) !== 2 && "a write was executed again";
  },

  async push({ name, sim, client, delay, changeLeader, deliver }) {
    const list = lists<number>(client, "lists");
    delay(sim);
    await Promise.all([list.push(name, [1]), list.push(name, [2])]);
    await changeLeader();
    await deliver();
    return `${await list.range(name)}` !== "1,2" && "a push was repeated or overtaken";
  },

  async "abandoned shift"({ name, world, sim, client, delay, changeLeader, deliver }) {
    const list = lists<number>(client, "lists"), caller = new AbortController();
    delay(sim, "shift");
    const shifted = list.shift(name, 1, { signal: caller.signal }).catch(() => {});
    await world.wait(1);
    caller.abort();
    await shifted;
    await list.push(name, [1]);
    await changeLeader();
    await deliver();
    return await list.size(name) !== 1 && "an abandoned shift took a later item";
  },

  async hit({ name, sim, client, delay, deliver }) {
    const options = { ttlMs: 600_000, confirm: "leader", [HIT_LIMIT]: 100 } as const;
    const hit = () => client.store<number>("hits").increment(name, 1, options);
    delay(sim);
    await hit();
    await deliver();
    return (await hit()).value > 2 && "a limiter counted a request twice";
  },

  async getOrSet({ name, world, isHealthy, sim, client, delay, deliver }) {
    const store = client.store("cache");
    delay(sim, '"'); // unlike the read before it, the claim has its owner as JSON
    await store.getOrSet(name, () => 1);
    await store.delete(name);
    await deliver();
    const { addr } = isHealthy ? client.leader(name) ?? {} : {};
    const leader = world.living.get(addr ?? "");
    const entries = leader && replicaOf(leader, partitionOf(name))?.replica.entries;
    return entries?.keysOf(CLAIMS).some((key) => key.endsWith(name)) &&
      "a key was claimed for a computation that had ended";
  },

  async add({ name, sim, client, delay, deliver }) {
    const handle = client.queue(name);
    delay(sim, '"add"');
    await handle.add(1, { id: name });
    await handle.remove(name);
    await deliver();
    return await handle.get(name) !== undefined && "a removed task was added again";
  },

  async claim({ name, world, isHealthy, sim, client, member, delay, changeLeader, deliver }) {
    const handle = queue(member.cluster, name), ran = Promise.withResolvers<boolean>();
    await handle.add(1, { key: name });
    delay(sim, '\\"claim\\"');
    const worker = client.queue(name).work(() => void ran.resolve(true));
    const hasRun = await Promise.race([ran.promise, world.wait(10_000)]);
    await worker.close();
    if (!hasRun || !isHealthy) return undefined;
    await handle.add(2, { key: name });
    await changeLeader();
    await deliver();
    return (await handle.stats()).active > 0 && "a closed worker claimed a task";
  },

  async publish({ name, world, sim, client, member, delay, deliver }) {
    const received: number[] = [], handle = client.channel<number>(name);
    using _ = await channel<number>(member.cluster, name).subscribe((n) => void received.push(n));
    delay(sim, "publish");
    await handle.publish(1).catch(() => {});
    await handle.publish(2);
    await world.wait(200);
    await deliver();
    return received.join() === "2,1" && "a message arrived after a later one";
  },

  async object({ name, sim, client, member, delay, deliver }) {
    const cell = client.objects<Cell>(CELL).get(name);
    const epochOf = () => member.state!.partitions[partitionOf(name)]!.leader?.epoch;
    const epoch = epochOf();
    delay(sim, '"set"');
    await cell.set(1).catch(() => {});
    await cell.set(2);
    await deliver();
    const value = await cell.get();
    await queue(member.cluster, name).isPaused(); // makes the member's state current
    return value !== 2 && epochOf() === epoch && "an object ran a call after a later one";
  },

  async bullmq({ name, sim, delay, changeLeader, deliver }) {
    const link = { ...linkThrough(sim), uniqueName: () => name };
    const connection = new Connection(new Channels(() => link), false, () => {});
    delay(sim, "setPaused");
    for (const isPaused of [true, false]) await connection.call(name, "setPaused", isPaused);
    await changeLeader();
    await deliver();
    return JSON.stringify(await connection.call(name, "meta")).includes("paused") &&
      "BullMQ's queue was paused again";
  },

  async "member's pause"({ name, member, delay, deliver }) {
    const handle = queue(member.cluster, name);
    delay(member, '"command"');
    await handle.pause();
    await handle.resume();
    await deliver();
    return await handle.isPaused() && "a member's pause() undid its resume()";
  },

  async "member's update"({ name, member, delay, deliver }) {
    delay(member, '"command"');
    await member.cluster.updateSelf({ metadata: { trial: name } });
    await member.cluster.updateSelf({ metadata: {} });
    await deliver();
    return member.cluster.self.metadata.trial === name && "a member's earlier metadata came back";
  },

  async "member's claim"({ name, world, isHealthy, member, delay, deliver }) {
    const claim = (ttlMs: number) => coordinator(member.cluster).shouldRun(name, ttlMs);
    delay(member, '"claim"');
    await claim(1_000);
    await world.wait(1_500);
    await deliver();
    return isHealthy && !await claim(1_000) && "an expired claim was made again";
  },
};
