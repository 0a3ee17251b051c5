/** A member with a store, which calls itself. */
import { internalsOf } from "../../cluster/internals.ts";
import { cluster, member } from "../../store/processes/_harness_member.ts";
import { serveCalls } from "../../store/processes/_harness_remote.ts";
import { type Done, flatOut, steadily, VALUE } from "./load.ts";

const engine = () => internalsOf(cluster, "measure").running("measure");
let stop: () => Promise<Done>;

export const functions = {
  ...member,
  write(callers: number, ms: number) {
    const store = cluster.store("load");
    return flatOut(callers, ms, (key) => store.set(key, VALUE));
  },
  read(callers: number, ms: number) {
    const store = cluster.store("load");
    return flatOut(callers, ms, (key) => store.get(key, { from: "nearest" }));
  },
  writeSteadily(perSecond: number) {
    const store = cluster.store("load");
    stop = steadily(perSecond, (key) => store.set(key, VALUE));
  },
  stop: () => stop(),
  /** Writes those of so many entries that this member leads. */
  async fill(count: number, bytes: number) {
    const store = cluster.store("ballast");
    let next = 0;
    await Promise.all(Array.from({ length: 100 }, async () => {
      while (next < count) {
        const key = String(next++);
        if (cluster.leader(key)?.self) await store.set(key, key.padEnd(bytes, "x"));
      }
    }));
  },
  heldBytes: () => engine().persistence.replicas.bytes,
  isController: () => engine().strategy.controller?.self === true,
};

serveCalls(functions);
