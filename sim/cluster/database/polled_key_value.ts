import type { EtcdClient } from "../../../cluster/coordination/etcd/client/etcd_client.ts";
import { etcdKeyValue } from "../../../cluster/coordination/etcd/mod.ts";
import type { KeyValue } from "../../../cluster/coordination/external/key_value.ts";
import { PollingMirror, type Row } from "../../../cluster/coordination/postgres/polling_mirror.ts";
import type { Prng } from "../../../kit/pure/prng.ts";

/** The coordination table of `postgres()`: a model holds the keys, and the shipped mirror polls it. */
export function polledKeyValue(model: EtcdClient, random: Prng): KeyValue {
  const stamps = new WeakMap<Uint8Array, bigint>();
  const rowsOf = async (prefix: string, signal: AbortSignal): Promise<readonly Row[]> => {
    const { entries } = await model.range({ key: prefix }, signal);
    return [...entries].map(([key, value]) => {
      if (!stamps.has(value)) stamps.set(value, BigInt(Math.floor(2 ** 48 * random())));
      return { key, value, stamp: stamps.get(value)! };
    });
  };
  return {
    ...etcdKeyValue(model),
    service: { name: "PostgreSQL", strategy: "postgres", locatedBy: "'table'" },
    mirror: (options) =>
      new PollingMirror({
        ...options,
        load: (_, signal) => rowsOf(options.prefix, signal),
        async poll(signal) {
          const rows = await rowsOf(options.prefix, signal);
          const heartbeat = rows.find(({ key }) => key === options.heartbeatKey);
          const sum = rows.reduce((all, row) => row === heartbeat ? all : all + row.stamp, 0n);
          return { heartbeat: heartbeat?.value, sum };
        },
      }),
  };
}
