/**
 * Drills of `list` and `clear` on a healed cluster. Each arranges one race that random faults rarely
 * produce, by holding back a member's requests or their responses.
 *
 * @module
 */
import type { Store } from "../../../cluster/mod.ts";
import type { Operation, Result } from "../../../cluster/store/core/operation.ts";
import type { Callback } from "../../../transport/rpc/method.ts";
import { keyIn, PARTITIONS, type Process, runtimeOf, sleep, TIMES } from "../process.ts";
import type { ClusterWorld } from "../world.ts";

const STORE = "drilled";

/** `leader` leads the partition of `key`, which has the prefix, and `caller` does not. */
interface Stage {
  readonly caller: Process;
  readonly leader: Process;
  readonly prefix: string;
  readonly key: string;
}

type Drill = (stage: Stage) => Promise<string | undefined>;

/** An attempt that is still in the network. */
interface HeldAttempt {
  readonly reply: Callback<Result>;
  deliver(): Promise<Result>;
}

const storeOn = ({ cluster }: Process): Store<unknown> => cluster.store(STORE);
const keysOn = (process: Process, prefix: string): Promise<string[]> =>
  Array.fromAsync(storeOn(process).list({ prefix }), ([key]) => key);

/** Holds back a member's next attempt of one type in partition 0. */
function holdNext(process: Process, type: Operation["type"]): Promise<HeldAttempt> {
  const { data } = runtimeOf(process)!;
  const { route } = data;
  return new Promise((held) => {
    data.route = (partition, operation, reply) => {
      if (partition !== 0 || operation.type !== type || !operation.key.startsWith(STORE)) {
        return route.call(data, partition, operation, reply);
      }
      data.route = route;
      const sent = { ...operation };
      held({
        reply,
        deliver: () =>
          new Promise((resolve, reject) => route.call(data, partition, sent, { resolve, reject })),
      });
    };
  });
}

/** Starts a `clear` whose key is deleted between its survey and its first attempt. */
async function startEmptyClear(
  { caller, leader, prefix, key }: Stage,
): Promise<{ first: HeldAttempt; cleared: Promise<number> }> {
  await storeOn(leader).set(key, 1);
  const held = holdNext(caller, "clear");
  const cleared = storeOn(caller).clear({ prefix });
  const first = await held;
  await storeOn(leader).delete(key);
  return { first, cleared };
}

const delayedFirstAttempt: Drill = async (stage) => {
  const { leader, key } = stage;
  const { first, cleared } = await startEmptyClear(stage);
  first.reply.reject(new Error("the connection broke"));
  await cleared;
  await storeOn(leader).set(key, 2);
  await first.deliver();
  if (await storeOn(leader).get(key) !== 2) {
    return "a delayed first attempt of clear deleted a later write";
  }
};

/** A caller also retries while its first attempt is open, when it learns of a new leader. */
const delayedRetry: Drill = async (stage) => {
  const { caller, leader, key } = stage;
  const { first, cleared } = await startEmptyClear(stage);
  const result = await first.deliver();
  const held = holdNext(caller, "clear");
  first.reply.reject(new Error("the leader seems to have changed"));
  const retry = await held;
  first.reply.resolve(result);
  const written = cleared.then(() => storeOn(leader).set(key, 2));
  await Promise.race([written, sleep(caller, TIMES.leaseMs)]);
  retry.reply.resolve(await retry.deliver());
  await written;
  if (await storeOn(leader).get(key) !== 2) return "a delayed retry of clear deleted a later write";
};

const abortedWrite: Drill = async ({ caller, leader, prefix, key }) => {
  const controller = new AbortController();
  const held = holdNext(caller, "set");
  const written = storeOn(caller).set(key, 1, { signal: controller.signal }).catch(() => {});
  const attempt = await held;
  controller.abort();
  await written;
  await storeOn(caller).clear({ prefix });
  await attempt.deliver();
  if (await storeOn(leader).get(key) === 1) return "an aborted write took effect after a clear";
};

const unawaitedWrite: Drill = async ({ caller, prefix, key }) => {
  const behindWrite = async <T>(call: () => Promise<T>) => {
    const held = holdNext(caller, "set");
    const results = Promise.all([storeOn(caller).set(key, 1), call()]);
    const attempt = await held;
    await sleep(caller, TIMES.leaseMs / 4);
    attempt.reply.resolve(await attempt.deliver());
    return (await results)[1];
  };
  if (await behindWrite(() => storeOn(caller).clear({ prefix })) !== 1) {
    return "clear overtook an earlier write of its member";
  }
  if ((await behindWrite(() => keysOn(caller, prefix))).length !== 1) {
    return "list overtook an earlier write of its member";
  }
};

const uncommittedKey: Drill = async ({ leader, prefix, key }) => {
  await storeOn(leader).set(key, 1, { confirm: "leader" });
  if (await storeOn(leader).clear({ prefix }) !== 1) return "clear missed an uncommitted key";
};

const claimedKey: Drill = async ({ caller, leader, prefix, key }) => {
  await storeOn(leader).getOrSet(key, () => storeOn(caller).clear({ prefix }));
  if (await storeOn(leader).get(key) !== undefined) return "clear missed the claim of a getOrSet";
};

const unappliedDeletion: Drill = async ({ caller, leader, prefix, key }) => {
  await storeOn(caller).set(key, 1);
  await storeOn(leader).delete(key);
  await storeOn(caller).clear({ prefix });
  if (await storeOn(caller).get(key, { from: "nearest" }) === 1) {
    return "nearest returns a key after its member's clear";
  }
};

const expiredKey: Drill = async ({ leader, prefix, key }) => {
  await storeOn(leader).set(key, 1, { ttlMs: 1 });
  await sleep(leader, 5);
  if ((await keysOn(leader, prefix)).length > 0) return "list yields an expired entry";
};

/** Partition 0 has more than a page, and every other has a key. */
const severalPages: Drill = async ({ caller, prefix }) => {
  const keys = Array.from(
    { length: 2 * PARTITIONS },
    (_, at) => keyIn(at < PARTITIONS ? 0 : at - PARTITIONS, `${prefix}${at}-`),
  );
  await Promise.all(
    keys.map((key, at) => storeOn(caller).set(key, "x".repeat(at < PARTITIONS ? 24_000 : 1))),
  );
  if (String((await keysOn(caller, prefix)).sort()) !== String(keys.sort())) {
    return "a list of several pages missed or repeated a key";
  }
  if (await storeOn(caller).clear({ prefix }) !== keys.length) {
    return "a clear of several pages missed a key";
  }
};

/** Partition 0 has enough keys for an index, so the tables of prefixes rule it out until it gets the prefix. */
const indexedPartition: Drill = async ({ caller, leader, prefix, key }) => {
  const store = storeOn(leader), sibling = keyIn(0, `${prefix}sibling`);
  const others = Array.from({ length: 40 }, (_, at) => keyIn(0, `other${at}:`));
  await Promise.all(others.map((other) => store.set(other, 1)));
  const steps: readonly (readonly [change: () => unknown, keys: number])[] = [
    [() => keysOn(leader, prefix).then(() => sleep(leader, TIMES.leaseMs / 2)), 0],
    [() => Promise.all([store.set(key, 1), store.set(sibling, 1)]), 2],
    [() => store.delete(sibling), 1],
  ];
  for (const [change, count] of steps) {
    await change();
    for (const process of [caller, leader]) {
      if ((await keysOn(process, prefix)).length !== count) {
        return "list missed a key of an indexed partition";
      }
    }
  }
  await store.clear();
};

const DRILLS = [
  delayedFirstAttempt,
  delayedRetry,
  abortedWrite,
  unawaitedWrite,
  uncommittedKey,
  claimedKey,
  unappliedDeletion,
  expiredKey,
  severalPages,
  indexedPartition,
];

/** Runs the drills, and returns the first violation. */
export async function checkPrefixes(processes: readonly Process[]): Promise<string | undefined> {
  for (const [number, drill] of DRILLS.entries()) {
    const prefix = `${number}:`, key = keyIn(0, prefix);
    const leader = processes.find(({ cluster }) => cluster.isLeader(key));
    const others = processes.filter((process) => process !== leader);
    const caller = others.find(({ cluster }) => cluster.isReplica(key)) ?? others[0];
    const violation = leader && caller && await drill({ caller, leader, prefix, key });
    if (violation !== undefined) return violation;
  }
  return undefined;
}

/** Lists on a new leader that has an acknowledged key only in its log's tail. It leaves the cluster unsettled. */
export async function checkListAfterFailover(world: ClusterWorld): Promise<string | undefined> {
  const prefix = "failover:", key = keyIn(0, prefix);
  const replicas = [...world.living.values()].filter(({ cluster }) => cluster.isReplica(key));
  const leader = replicas.find(({ cluster }) => cluster.isLeader(key));
  const followers = replicas.filter((process) => process !== leader);
  if (leader === undefined || followers.length < 2) return undefined;
  await storeOn(leader).set(key, 1);
  world.isolate(leader);
  for (const follower of followers) {
    const { peers } = runtimeOf(follower)!.data;
    const { replicate } = peers;
    peers.replicate = (...args) =>
      void follower.sim.clock.setTimer(TIMES.leaseMs / 4, () => replicate(...args));
  }
  let successor: Process | undefined;
  for (let polls = 0; polls < 100 && successor === undefined; polls++) {
    await sleep(leader, TIMES.leaseMs / 50);
    successor = followers.find(({ cluster }) => cluster.isLeader(key));
  }
  world.heal();
  if (successor && (await keysOn(successor, prefix)).length !== 1) {
    return "list missed a key right after a failover";
  }
}
