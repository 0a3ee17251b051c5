import type { KeyValue } from "../external/key_value.ts";
import type { EtcdClient } from "./client/etcd_client.ts";
import { WatchMirror } from "./client/mirror.ts";

/** Adapts an etcd client to the external strategy. */
export function etcdKeyValue(etcd: EtcdClient): KeyValue {
  return {
    service: { name: "etcd", strategy: "etcd", locatedBy: "'endpoints', 'prefix'" },
    get: async (key, signal) => (await etcd.range({ key }, signal)).entries.get(key),
    swap: (swap, signal) => etcd.swap(swap, signal),
    mirror: (options) => new WatchMirror({ ...options, etcd }),
    operations: etcd.operations,
  };
}
