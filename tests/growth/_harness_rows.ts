// @ts-nocheck: test code
import { rateLimitStore } from "../../adapters/rate-limit.ts";
import { on, take } from "../../cluster/services/bullmq/_harness.ts";
import { bullmq } from "../../cluster/services/bullmq/service.ts";
import { channels } from "../../cluster/services/channels/service.ts";
import { lists, sets } from "../../cluster/services/collections/mod.ts";
import { collections } from "../../cluster/services/collections/service.ts";
import { acquire, coordinator, elect, exclusive, once } from "../../cluster/services/jobs/mod.ts";
import { jobs } from "../../cluster/services/jobs/service.ts";
import { channel, queue } from "../../cluster/services/messaging.ts";
import { objects } from "../../cluster/services/objects/mod.ts";
import { objects as objectsService } from "../../cluster/services/objects/service.ts";
import { queues } from "../../cluster/services/queues/service.ts";
import { runtimeOf } from "../../cluster/store/wal/_harness.ts";

async function useStore(store) {
  await store.set("cleared", 1);
  await store.get("cleared", { from: "nearest" });
  await store.clear();
  await store.getOrSet("deleted", () => 1);
  await store.delete("deleted");
  await store.increment("expires", 1, { ttlMs: 1_000 });
}

/** Small and large collections end in each possible way. */
async function useCollections(host, name) {
  const [list, set] = [lists(host, name), sets(host, name)];
  const many = Array.from({ length: 40 }, (_, i) => String(i));
  await list.push("drained", many);
  await list.shift("drained", 40);
  await list.push("expires", many, { ttlMs: 1_000 });
  await list.push("deleted", [0]);
  await list.delete("deleted");
  await set.add("cleared", many);
  await set.has("cleared", "0");
  await set.clear();
  await set.add(name, many);
  await set.removeRange(name, {});
  await set.add("expires", ["0"], { ttlMs: 1_000 });
}

async function useQueue(mail) {
  const done = Promise.withResolvers();
  await using _worker = mail.work(({ attempt }) => {
    if (attempt === 1) throw new Error("once");
    done.resolve();
  });
  await mail.remove(await mail.add(0, { delayMs: 86_400_000 }));
  await mail.add(0, { key: mail.name, delayMs: 10, backoffMs: 10 });
  await done.promise;
  await mail.stats();
}

async function useChannel(publisher, subscriber) {
  const received = Promise.withResolvers();
  await using _subscription = await subscriber.subscribe(received.resolve);
  await publisher.publish(0);
  await received.promise;
}

async function useUntilRun(declare) {
  const ran = Promise.withResolvers();
  using _handle = declare(() => ran.resolve());
  await ran.promise;
}

async function useLimiter(host, name, options) {
  const limiter = rateLimitStore(host, { name, ...options });
  limiter.init({ windowMs: 1_000, limit: 100 });
  await limiter.increment(name);
}

/**
 * Each row's `use` does some work under a new name and finishes with it, on the members `a` and `b`
 * and on a client. With `keptObjects`, each name leaves a policy that can be reclaimed or a job's record, of at
 * most that many objects in all three processes.
 */
export const ROWS = {
  stores: {
    async use({ a, client }, name) {
      await useStore(a.store(name));
      await useStore(client.store(`${name} of a client`));
    },
  },
  caches: {
    keptObjects: 30,
    async use({ a, client }, name) {
      await useStore(a.store(name, { evict: "lru" }));
      await useStore(client.store(`${name} of a client`, { evict: "lru" }));
    },
  },
  "lists and sets": {
    service: collections,
    async use({ a, client }, name) {
      await useCollections(a, name);
      await useCollections(client, `${name} of a client`);
    },
  },
  queues: {
    service: queues,
    async use({ a, client }, name) {
      await useQueue(queue(a, name));
      await useQueue(client.queue(`${name} of a client`));
    },
  },
  "queues with a policy": {
    keptObjects: 35,
    service: queues,
    async use({ a, client }, name) {
      const policy = { keepResultMs: 1_000, perKey: { rate: { limit: 1, windowMs: 100 } } };
      await useQueue(queue(a, name, policy));
      await useQueue(client.queue(`${name} of a client`, policy));
    },
  },
  jobs: {
    keptObjects: 25,
    service: jobs,
    use: ({ a }, name) => useUntilRun((run) => once(a, name, "* * * * * *", run)),
  },
  singletons: {
    service: jobs,
    use: ({ a }, name) => useUntilRun((run) => elect(a, name, run)),
  },
  locks: {
    service: jobs,
    async use({ a, b, client }, name) {
      await exclusive(a, `${name} uncontended`, () => {});
      await coordinator(a).shouldRun(name, 1_000);
      const lock = await acquire(a, name);
      const waiters = [exclusive(b, name, () => {}), client.exclusive(name, () => {})];
      await lock[Symbol.asyncDispose]();
      await Promise.all(waiters);
    },
  },
  channels: {
    service: channels,
    async use({ a, b, client }, name) {
      await useChannel(channel(a, name), channel(b, name));
      await useChannel(channel(b, name), client.channel(name));
      await useChannel(client.channel(name), channel(b, name));
    },
  },
  objects: {
    service: objectsService,
    setUp(env) {
      [env.rooms] = [env.a, env.b].map((member) =>
        objects(member, "room", (self) => ({
          start() {
            self.storage.set("topic", self.key);
            self.alarm("close", new Date(runtimeOf(member).wallMs() + 1_000));
          },
          alarm: () => self.storage.clear(),
          destroy: () => self.destroy(),
        }))
      );
    },
    async use({ rooms, client }, name) {
      await rooms.get(name).start();
      await client.objects("room").get(`${name} destroyed`).start();
      await client.objects("room").get(`${name} destroyed`).destroy();
    },
  },
  BullMQ: {
    service: bullmq,
    async use({ a, client }, name) {
      for (const host of [a, client]) {
        await using bull = on(host);
        const mail = bull.queue(name), worker = bull.manual(name);
        await mail.add("now", 0);
        await mail.add("later", 0, { delay: 86_400_000 });
        await (await take(worker)).moveToCompleted(0, "token", false);
        await mail.obliterate();
      }
    },
  },
  limiters: {
    keptObjects: 20,
    async use({ a, client }, name) {
      await useLimiter(a, name, {});
      await useLimiter(client, `${name} of a client`, { confirm: "leader" });
    },
  },
  "limiters with a tolerance": {
    keptObjects: 10,
    use: ({ a }, name) => useLimiter(a, name, { tolerance: 0.5 }),
  },
};
