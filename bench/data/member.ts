/** A member with a store, which calls itself. */
import process from "node:process";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { collectionCalls } from "./collection_calls.ts";
import { flatOut, VALUE } from "./load.ts";

export const functions = {
  ...member,
  ...collectionCalls,
  write(callers: number, ms: number) {
    const store = cluster.store("load");
    return flatOut(callers, ms, (key) => store.set(key, VALUE));
  },
  entryCount: () =>
    engineInternalsOf(cluster, "measure").running("measure").persistence.replicas.all.values()
      .reduce((sum, { replica }) => sum + replica.entries.size, 0),
  cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000,
};

serveCalls(functions);
