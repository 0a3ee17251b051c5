/** A member process of `deno task zones:failures`. @module */
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import { Cluster, etcd, postgres, raft } from "../../cluster/mod.ts";
import { serveCalls } from "../../tests/support/remote.ts";

/** Where the members coordinate: with Raft, unless etcd's `endpoints` or PostgreSQL's `url` are given. */
export interface Backend {
  readonly endpoints?: readonly string[];
  readonly url?: string;
}

const VALUE = "x".repeat(4_000);
let cluster: Cluster;
const sessions = () => cluster.store<string>("sessions");
const keysOf = (batch: number) => Array.from({ length: 50 }, (_, i) => `${batch}:${i}`);

export const member = {
  /** The first letter of the name is the zone. */
  async join(name: string, listen: string, seeds: string[], { endpoints, url }: Backend) {
    cluster = await Cluster.join({
      name,
      listen,
      zone: name[0]!,
      clusterName: "zones",
      ...endpoints
        ? { coordination: etcd({ endpoints }) }
        : url
        ? { coordination: postgres({ connectionString: url }) }
        : { coordination: raft(), seeds },
      partitions: 24,
      maxDataBytes: 2 ** 21,
      probationMs: 0,
      evictAfterMs: 15_000,
      logger: false,
    });
  },
  /** Writes about a tenth of one member's budget. */
  async write(batch: number) {
    await Promise.all(keysOf(batch).map((key) => sessions().set(key, VALUE)));
  },
  async has(batch: number) {
    const values = await Promise.all(keysOf(batch).map((key) => sessions().get(key)));
    return values.every((value) => value === VALUE);
  },
  clear: () => sessions().clear(),
  leave: () => cluster.leave(),
  view: () => ({
    reasons: cluster.health.reasons,
    controller: engineInternalsOf(cluster, "inspect").running("inspect").strategy.controller?.name,
    replicas: cluster.partitions.map(({ replicas }) => replicas.map(({ name }) => name).sort()),
  }),
};

serveCalls(member);
