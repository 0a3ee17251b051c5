// @ts-nocheck: test code
/** The calls whose compiled code must outlast an idle period, on three members and a client. */
import { Queue, Worker } from "bullmq";
import { bullmqBackend } from "../../adapters/bullmq.ts";
import { rateLimitStore } from "../../adapters/rate-limit.ts";
import { createClient } from "../../cluster/client/mod.ts";
import { lists, sets } from "../../cluster/services/collections/mod.ts";
import { queue } from "../../cluster/services/messaging.ts";
import { Cluster } from "../../mod.ts";
import { freePorts } from "../_free_ports.ts";

/** Each kind prepares a host, and returns a function that makes a few calls with a key. */
export const WORKLOADS = {
  writes(host, name) {
    const store = host.store(name);
    return async (key) => {
      await Promise.all([store.set(key, key), store.set(key, { key }, { ttlMs: 1_000 })]);
      await store.update(key, () => new Map([[key, 0.5]]));
      await store.delete(key);
    };
  },
  reads(host, name) {
    const store = host.store(name);
    return (key) => Promise.all([store.get(key), store.get(key, { from: "leader" })]);
  },
  limits(host, name) {
    const limiters = [0, 0.1].map((tolerance, i) => {
      const limiter = rateLimitStore(host, { name: `${name}-${i}`, tolerance });
      limiter.init({ windowMs: 1_000, limit: 100 });
      return limiter;
    });
    return (key) => Promise.all(limiters.map((limiter) => limiter.increment(key)));
  },
  collections(host, name) {
    const [list, set] = [lists(host, name), sets(host, name)];
    return async (key) => {
      await Promise.all([list.push(key, [key]), set.add(key, [key], { score: 0.5 })]);
      await Promise.all([list.range(key), set.range(key)]);
      await Promise.all([list.shift(key, 1), set.removeRange(key, { max: 1 })]);
    };
  },
  tasks(host, name) {
    const options = { perKey: { concurrency: 1 } };
    const tasks = host instanceof Cluster ? queue(host, name, options) : host.queue(name, options);
    tasks.work(handle, { concurrency: 50 });
    return (key) => handled(key, tasks.add(key, { key }));
  },
  jobs(host, name) {
    const jobs = new Queue(name, { connection: {} }, bullmqBackend(host));
    new Worker(name, handle, { connection: {}, concurrency: 50 }, bullmqBackend(host));
    return (key) => handled(key, jobs.add("job", key, { removeOnComplete: true }));
  },
};

const waiting = new Map();

function handle({ data }) {
  waiting.get(data)?.();
  waiting.delete(data);
  return Promise.resolve();
}

function handled(key, added) {
  return Promise.all([added, new Promise((resolve) => waiting.set(key, resolve))]);
}

/** Returns one of three members, and a client. */
export async function startHosts(): Promise<object> {
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const secret = crypto.randomUUID();
  const [member] = await Promise.all(
    seeds.map((listen) => Cluster.join({ listen, seeds, secret, logger: false })),
  );
  return { member, client: await createClient({ endpoints: seeds, secret }) };
}
