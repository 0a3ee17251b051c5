/** A member that writes. It uses only the public interface, so it also runs on earlier releases. */
import { Cluster, raft } from "@ck/cluster";
import { eventually } from "../../tests/support/program.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { type Done, flatOut, VALUE } from "./load.ts";

const SECRET = "the secret that the members of this benchmark share";

let cluster: Cluster;
let run: (ms: number) => Promise<Done>;

export const functions = {
  /** Resolves once this member leads its share, and every partition has all its replicas. */
  async join(listen: string, seeds: string[], partitions: number, dir?: string): Promise<void> {
    const options = { listen, seeds, partitions, secret: SECRET, logger: false } as const;
    cluster = await Cluster.join({ ...options, coordination: raft(dir ? { dir } : {}) });
    await eventually(
      "the cluster settles",
      () =>
        cluster.partitions.every(({ replicas, adding }) =>
          replicas.length === seeds.length && adding === undefined
        ) &&
        cluster.members.every((member) =>
          cluster.partitions.filter(({ leader }) => leader === member).length >=
          Math.floor(partitions / seeds.length)
        ),
    );
  },
  write(callers: number, ms: number): Promise<Done> {
    const store = cluster.store("load");
    return flatOut(callers, ms, (key) => store.set(key, VALUE));
  },
  /** Prepares a row of `bench:values`. Its libraries would distort the other benchmarks, so they load late. */
  async open(name: string): Promise<void> {
    const { callers, open } = (await import("../values/calls.ts")).ROWS[name]!;
    const call = await open(cluster, SECRET);
    let number = 0;
    run = (ms) => flatOut(callers, ms, () => call(number++));
  },
  run: (ms: number): Promise<Done> => run(ms),
};

serveCalls(functions);
