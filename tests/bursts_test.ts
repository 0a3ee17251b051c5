// @ts-nocheck: test code
// Work that the library starts by itself: ten times the burst has the same peak, and none is dropped.
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { backendOf } from "../cluster/coordination/coordination.ts";
import { CHANNELS } from "../cluster/services/channels/endpoint.ts";
import { OutboundLink } from "../cluster/services/channels/engine/link.ts";
import { elect, once } from "../cluster/services/jobs/mod.ts";
import { channel, queue } from "../cluster/services/messaging.ts";
import { range, TestCluster } from "../cluster/services/objects/tests/_harness.ts";
import { virtualClient } from "../sim/cluster/clients/virtual_client.ts";
import { Client } from "../sim/objects/client.ts";
import { needs } from "./_needs.ts";

const WORK_MS = 50;

/** The work of one row. */
class Burst {
  peak = 0;
  done = [];
  #running = 0;

  constructor(count) {
    this.ids = range(count);
  }

  note(inFlight) {
    this.peak = Math.max(this.peak, inFlight);
  }

  async work(id, { sleep }) {
    this.note(++this.#running);
    await sleep(WORK_MS);
    this.#running--;
    this.done.push(Number(id));
  }

  async finish(env) {
    for (const endMs = env.nowMs + 60_000; this.done.length < this.ids.length;) {
      assert(env.nowMs < endMs, `only ${this.done.length} of ${this.ids.length} were done`);
      await env.advance(250);
    }
    await env.advance(1_000);
  }
}

/** Three members, of which `owner` leads every key. */
async function start(make = () => ({}), options = {}, joinOptions = {}) {
  const env = new TestCluster(make, options);
  const join = env.join.bind(env);
  env.join = (name) => join(name, { partitions: 1, ...joinOptions });
  return await env.start();
}

/** Connects a socket for each id. A gateway admits 1,000 a second. */
async function connect(env, { ids }, gateway, keyOf) {
  for (let at = 0; at < ids.length; at += 500) {
    const connected = ids.slice(at, at + 500)
      .map((id) => new Client().connect(gateway.get(keyOf(id)), id));
    assert((await Promise.all(connected)).every(({ isOpen }) => isOpen));
    await env.advance(1_000);
  }
}

const closing = (burst) => (_, member) => ({
  open: (socket, { url }) => void (socket.data = url.split("/").at(-1)),
  close: (socket) => burst.work(socket.data, member),
});

/** Counts the calls of a method, until the result is disposed of. */
function counting(target, method, burst, matches) {
  const original = target[method];
  let calls = 0;
  target[method] = function (...args) {
    if (matches(...args)) burst.note(++calls);
    return original.apply(this, args);
  };
  return { [Symbol.dispose]: () => target[method] = original };
}

async function subscribeAll(env, burst, channelOf) {
  await env.during(
    Promise.all(burst.ids.map((id) => channelOf(`c${id}`).subscribe(() => burst.done.push(id)))),
  );
}

async function publishAll(env, burst) {
  await Promise.all(burst.ids.map((id) => channel(env.gateway.cluster, `c${id}`).publish(1)));
  return env;
}

/** Each row has its peak, and a function that releases the burst. */
const ROWS = {
  "alarms that are due together": [256, async (burst) => {
    const env = await start((self, member) => ({
      set: (dueMs) => self.alarm("a", new Date(dueMs)),
      alarm: () => burst.work(self.key, member),
    }));
    const dueMs = env.nowMs + 5_000;
    await Promise.all(burst.ids.map((id) => env.owner.get(`${id}`).set(dueMs)));
    return env;
  }],

  "runs of jobs that a failover has delayed": [256, async (burst) => {
    const env = await start();
    const due = new Date(env.nowMs + 3_000);
    const cron = `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`;
    for (const id of burst.ids) {
      // Most of them wait for longer than a run may be late.
      once(env.third.cluster, `${id}`, cron, () => burst.work(id, env.third), { missed: "skip" });
    }
    await env.advance(1_900);
    env.world.crash(env.owner.name);
    return env;
  }],

  "singletons after a failover, by their starts in 200 ms": [250, async (burst) => {
    const env = await start();
    const startsMs = [];
    let first = 0;
    for (const id of burst.ids) elect(env.owner.cluster, `${id}`, () => {});
    await env.advance(500);
    for (const id of burst.ids) {
      elect(env.third.cluster, `${id}`, ({ signal }) => {
        startsMs.push(env.nowMs);
        while (startsMs[first] <= env.nowMs - 200) first++;
        burst.note(startsMs.length - first);
        burst.done.push(id);
        signal.addEventListener("abort", () => burst.done.push("stopped"));
      });
    }
    await env.advance(500);
    env.world.crash(env.owner.name);
    return env;
  }],

  "close handlers of one object after a lost gateway": [256, async (burst) => {
    const env = await start(closing(burst));
    await connect(env, burst, env.third, () => "k");
    env.world.crash(env.third.name);
    return env;
  }],

  "close handlers of many objects when their gateway shuts down": [256, async (burst) => {
    const env = await start(closing(burst));
    await connect(env, burst, env.third, (id) => `${id % 1_000}`);
    await env.third.cluster.close();
    return env;
  }],

  "activations of objects with sockets after a move, by their starts in one instant": [
    250,
    async (burst) => {
      const counts = new Map();
      const env = await start(({ key }, { name }) => {
        if (name === env.third.name) {
          burst.note(counts.set(env.nowMs, (counts.get(env.nowMs) ?? 0) + 1).get(env.nowMs));
          burst.done.push(Number(key));
        }
        return { open() {} };
      });
      await connect(env, burst, env.gateway, String);
      await env.move(env.third);
      return env;
    },
  ],

  "delayed tasks that are due together": [200, async (burst) => {
    const env = await start();
    const tasks = queue(env.gateway.cluster, "mail");
    tasks.work(({ data }) => burst.work(data, env.gateway), { concurrency: 200 });
    await Promise.all(burst.ids.map((id) => tasks.add(id, { delayMs: 3_000 })));
    return env;
  }],

  "a channel's messages to a slow member, in MiB": [4, async (burst) => {
    const env = await start(), length = 8_192;
    let sent = 0;
    await channel(env.third.cluster, "news").subscribe((text) => burst.done.push(Number(text)));
    await channel(env.gateway.cluster, "news").subscribe(() =>
      burst.note(Math.round((++sent - burst.done.length) * length / 2 ** 20))
    );
    env.world.pause(env.third.name, 600);
    const broker = env.gateway.runtime.connect(CHANNELS);
    for (const id of burst.ids) broker.enqueue("news", `"${`${id}`.padEnd(length)}"`);
    return env;
  }],

  "a member's subscriptions on a new link, in messages": [1, async (burst) => {
    const env = await start();
    await subscribeAll(env, burst, (name) => channel(env.third.cluster, name));
    using _ = counting(OutboundLink.prototype, "update", burst, ({ length }) => length > 0);
    channel(env.gateway.cluster, "any");
    await env.advance(1_000);
    return await publishAll(env, burst);
  }],

  "a client's subscriptions after it has lost its member, in requests": [1, async (burst) => {
    const secret = "correct horse battery staple";
    const env = await start(undefined, {}, { secret });
    const { view, options: { clusterName: cluster } } = env.gateway.runtime;
    const client = await virtualClient(
      backendOf(env.world).simulatedHost("client"),
      { cluster, hash: "xxh64", view },
      {
        endpoints: [env.third, env.owner].map(({ cluster }) => cluster.self.addr),
        secret,
        discover: false,
      },
    );
    await subscribeAll(env, burst, (name) => client.channel(name));
    const brokers = [env.third, env.owner].map(({ runtime }) => runtime.connect(CHANNELS));
    const index = brokers.findIndex(({ subscribers }) => subscribers.channelCount > 0);
    using _ = counting(brokers[1 - index], "announce", burst, ({ length }) => length > 0);
    env.world.crash([env.third, env.owner][index].name);
    await env.advance(15_000);
    return await publishAll(env, burst);
  }],
};

describe("a burst of 1,000, and one of 10,000,", needs("env"), () => {
  for (const [name, [peak, release]] of Object.entries(ROWS)) {
    it(`has the same peak: ${name}`, async () => {
      for (const count of [1_000, 10_000]) {
        const burst = new Burst(count);
        await burst.finish(await release(burst));
        assertEquals([count, burst.peak], [count, peak]);
        assertEquals(burst.done.toSorted((a, b) => a - b).join() === burst.ids.join(), true);
      }
    });
  }
});
