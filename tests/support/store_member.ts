/** A member with a store, which tests and benchmarks control from another process. */
import { setTimeout } from "node:timers/promises";
import { Hono } from "hono";
import {
  Cluster,
  type ClusterOptions,
  etcd,
  postgres,
  raft,
  type RaftCoordinationOptions,
} from "../../cluster/mod.ts";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import type { Encryption } from "../../kit/secrets.ts";

/** Options of `join`. */
export interface MemberStart extends RaftCoordinationOptions {
  readonly port: number;
  readonly seeds: readonly number[];
  /** By port. @default {"127.0.0.1" for each} */
  readonly hosts?: Readonly<Record<number, string>>;
  readonly partitions?: number;
  readonly replicas?: number;
  readonly secret?: string | false;
  readonly encryption?: Encryption;
  readonly maxDataBytes?: number;
  /** Whether it runs in a Hono app on the runtime's default server. @default {false} */
  readonly isMounted?: boolean;
  /** Coordinates through the etcd at these endpoints instead of Raft. */
  readonly etcdEndpoints?: readonly string[] | undefined;
  /** Coordinates through the PostgreSQL at this URL instead of Raft. */
  readonly postgresUrl?: string | undefined;
  /** Further options, which take precedence. */
  readonly options?: Partial<ClusterOptions>;
}

const silent = () => {};
const lost: number[] = [];
/** Set by `join`. */
export let cluster: Cluster;

async function mounted(options: ClusterOptions, port: number): Promise<Cluster> {
  const { defaultServer } = await import("../../transport/http1/_harness.ts");
  const cluster = new Cluster(options);
  await defaultServer(new Hono().route("/", cluster.routes()).fetch, { port });
  return cluster;
}

export const member = {
  async join(
    {
      port,
      seeds,
      hosts,
      partitions = 64,
      replicas = 3,
      maxDataBytes,
      secret,
      encryption,
      isMounted,
      etcdEndpoints,
      postgresUrl,
      options: further,
      ...rest
    }: MemberStart,
  ) {
    const addrOf = (port: number) => `${hosts?.[port] ?? "127.0.0.1"}:${port}`;
    const options = {
      name: `m${port}`,
      coordination: etcdEndpoints
        ? etcd({ endpoints: etcdEndpoints })
        : postgresUrl
        ? postgres({ connectionString: postgresUrl })
        : raft(rest),
      partitions,
      replicas,
      ...(maxDataBytes !== undefined && { maxDataBytes }),
      ...(secret !== undefined && { secret }),
      ...(encryption !== undefined && { encryption }),
      logger: { debug: silent, info: silent, warn: silent, error: silent },
      ...further,
    };
    const signal = AbortSignal.timeout(90_000);
    if (isMounted) {
      cluster = await mounted({ ...options, advertiseAddr: addrOf(port) }, port);
      await cluster.start(seeds.map(addrOf), { signal });
    } else {
      cluster = await Cluster.join({
        ...options,
        listen: addrOf(port),
        ...seeds.length > 0 && { seeds: seeds.map(addrOf) },
        signal,
      });
    }
    cluster.addEventListener("partitionLost", ({ detail }) => lost.push(detail.partition));
  },
  /** Waits until `count` members are live and lead their shares, and no replica is missing. */
  async settled(count: number, withinMs: number = 90_000) {
    const isSettled = ({ members, partitions, health }: Cluster) =>
      health.status === "healthy" && health.ready && members.length === count &&
      partitions.every(({ adding }) => adding === undefined) &&
      members.every((one) =>
        partitions.filter(({ leader }) => leader === one).length >=
        Math.floor(partitions.length / count)
      );
    for (const untilMs = performance.now() + withinMs; !isSettled(cluster); await setTimeout(50)) {
      if (performance.now() > untilMs) throw new Error(`not settled: ${cluster.health.reasons}`);
    }
  },
  /** Waits until some members have no session. */
  async down(ports: readonly number[]) {
    const isUp = (port: number) =>
      cluster.members.some(({ name, live }) => name === `m${port}` && live);
    for (const untilMs = performance.now() + 30_000; ports.some(isUp); await setTimeout(50)) {
      if (performance.now() > untilMs) throw new Error(`not down: ${ports.filter(isUp)}`);
    }
  },
  lost: () => lost,
  /** The health's reasons, the controller's name, and the names of each partition's replicas. */
  view: () => ({
    reasons: cluster.health.reasons,
    controller: engineInternalsOf(cluster, "inspect").running("inspect").strategy.controller?.name,
    replicas: cluster.partitions.map(({ replicas }) => replicas.map(({ name }) => name).sort()),
  }),
  close: () => cluster.close(),
  leave: () => cluster.leave(),
  get: (key: string) => cluster.store<string>("texts").get(key),
  set: (key: string, text: string) => cluster.store("texts").set(key, text),
  clear: () => cluster.store("texts").clear(),
  append: (key: string, text: string) =>
    cluster.store<string>("texts").update(key, (old = "") => old + text),
};
