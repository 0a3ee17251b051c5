/** The functions that a member of `member.ts` serves for `bench:collections`. */
import process from "node:process";
import { setInterval } from "node:timers";
import { lists, sets } from "../../cluster/services/collections/mod.ts";
import { cluster } from "../../tests/support/store_member.ts";
import { flatOut } from "./load.ts";

const NAME = "bench";
const BATCH_ITEMS = 5_000;

const itemOf = (index: number) => `item:${index}`;
const cpuMs = () => (({ user, system }) => (user + system) / 1_000)(process.cpuUsage());
let longestTurnMs: number | undefined;
let lastScore = 0;
let toggles = 0;

/** Each call is on one random item, and its collection keeps its size. */
function callsOn(key: string, size: number) {
  const [store, list, set] = [cluster.store(NAME), lists(cluster, NAME), sets(cluster, NAME)];
  const index = () => Math.floor(Math.random() * size);
  return {
    "store.set": () => store.set(key, itemOf(index())),
    "capped push": () => list.push(key, [itemOf(index())], { maxLength: size }),
    "add with a new score": () => set.add(key, [itemOf(index())], { score: ++lastScore }),
    "add or remove": () =>
      ++toggles % 2 === 1
        ? set.add(key, [`${process.pid}:${toggles}`], { score: lastScore - index() })
        : set.remove(key, [`${process.pid}:${toggles - 1}`]),
    "store.get from the leader": () => store.get(key, { from: "leader" }),
    "has": () => set.has(key, itemOf(index())),
    "range of a set": () => set.range(key, { min: lastScore - index(), limit: 1 }),
    "range of a list": () => list.range(key, { start: index(), limit: 1 }),
  };
}

export type CallName = keyof ReturnType<typeof callsOn>;

export const collectionCalls = {
  /** Returns the number of calls. */
  async callCollections(name: CallName, key: string, size: number, callers: number, ms: number) {
    return (await flatOut(callers, ms, callsOn(key, size)[name])).count;
  },
  /** Fills the list and the set of a key. */
  async fillCollections(key: string, size: number) {
    for (let from = 0; from < size; from += BATCH_ITEMS) {
      const length = Math.min(BATCH_ITEMS, size - from);
      const items = Array.from({ length }, (_, i) => itemOf(from + i));
      await Promise.all([
        lists(cluster, NAME).push(key, items),
        sets(cluster, NAME).add(key, items),
      ]);
    }
  },
  /** The items are UUIDs, such as those of a user's sessions. */
  async fillSmallSets(count: number, size: number) {
    const set = sets(cluster, NAME);
    const add = (key: number) =>
      set.add(`user:${key}`, Array.from({ length: size }, () => crypto.randomUUID()));
    let next = 0;
    await Promise.all(Array.from({ length: 100 }, async () => {
      while (next < count) await add(next++);
    }));
  },
  endCollections: (key: string) =>
    Promise.all([lists(cluster, NAME).delete(key), sets(cluster, NAME).touch(key, { ttlMs: 1 })]),
  /** Leaves only the list's header and one item. */
  trimCollections: (key: string) =>
    Promise.all([
      lists(cluster, NAME).push(key, [""], { maxLength: 1 }),
      sets(cluster, NAME).removeRange(key, {}),
    ]),
  sizeOfSet: (key: string) => sets(cluster, NAME).size(key),
  leads: (key: string) => cluster.isLeader(key),
  /**
   * The longest gap between the ticks of a 1 ms timer, since the last call. A gap counts at most as
   * the processor time within it, which leaves out the other processes of a busy machine.
   */
  longestTurnMs() {
    const result = longestTurnMs;
    longestTurnMs = 0;
    if (result !== undefined) return result;
    let last = { wallMs: performance.now(), cpuMs: cpuMs() };
    setInterval(() => {
      const now = { wallMs: performance.now(), cpuMs: cpuMs() };
      const turnMs = Math.min(now.wallMs - last.wallMs, now.cpuMs - last.cpuMs);
      longestTurnMs = Math.max(longestTurnMs!, turnMs);
      last = now;
    }, 1);
    return 0;
  },
};
