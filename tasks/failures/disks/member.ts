/** A member process of `deno task disks:failures`. @module */
import { Cluster, raft } from "../../../cluster/mod.ts";
import { queue } from "../../../cluster/services/messaging.ts";
import { objects } from "../../../cluster/services/objects/mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

const KEYS = Array.from({ length: 24 }, (_, i) => `key${i}`);
const PADDING = "x".repeat(1_000_000);
const WAITING = { delayMs: 86_400_000, onDuplicate: "replace" } as const;

function open(cluster: Cluster) {
  return {
    cluster,
    values: cluster.store<number>("values"),
    /** Each round deletes the keys that the previous one added. */
    rounds: cluster.store<number>("rounds"),
    setting: cluster.setting<number>("round"),
    tasks: queue<number>(cluster, "tasks"),
    cells: objects(cluster, "cell", ({ storage }) => ({
      write: (round: number) => void storage.set("round", round),
      read: () => storage.get<number>("round"),
    })),
  };
}

let own: ReturnType<typeof open>;

export const member = {
  ping() {},
  async join(name: string, listen: string, seeds: readonly string[], dir: string) {
    const coordination = raft({ dir });
    own = open(await Cluster.join({ name, listen, seeds, coordination, partitions: 8 }));
  },
  /** Overwrites every key, task and object. */
  async write(round: number) {
    const { values, rounds, setting, tasks, cells } = own;
    await setting.set(round);
    await Promise.all(KEYS.flatMap((key) => [
      values.set(key, round),
      rounds.set(`${round}:${key}`, round),
      rounds.delete(`${round - 1}:${key}`),
      tasks.add(round, { id: key, key, ...WAITING }),
      cells.get(key).write(round),
    ]));
  },
  /** Describes each default read that does not return what {@link write} wrote in a round. */
  async mismatches(round: number) {
    const { values, rounds, setting, tasks, cells } = own;
    const listed = Array.fromAsync(rounds.list()).then((all) => all.map(([, value]) => value));
    const reads = Object.entries({
      setting: Promise.resolve([setting.value]),
      list: listed.then((all) => all.length === KEYS.length ? all : [`${all.length} entries`]),
      get: Promise.all(KEYS.map((key) => values.get(key))),
      task: Promise.all(KEYS.map(async (key) => (await tasks.get(key, { key }))?.data)),
      object: Promise.all(KEYS.map((key) => cells.get(key).read())),
    }).map(async ([kind, read]) => {
      const wrong = new Set((await read).filter((value) => value !== round).map(String));
      return wrong.size === 0 ? [] : `${kind} returned ${[...wrong].join(" and ")}`;
    });
    return (await Promise.all(reads)).flat();
  },
  /** Brings the next data snapshot nearer, and leaves no more data. */
  async growDataLog(megabytes: number) {
    for (let i = 0; i < megabytes; i++) await own.cluster.store("padding").set("", PADDING);
    await own.cluster.store("padding").delete("");
  },
  /** Brings the next Raft snapshot 64 entries nearer. */
  async growRaftLog() {
    for (let i = 0; i < 64; i++) await own.cluster.setting("padding").set(i);
  },
  view: () => ({
    ...own.cluster.health,
    isReplicated: own.cluster.partitions.every(({ replicas }) => replicas.length === 3),
  }),
  close: () => own.cluster.close(),
};

serveCalls(member);
