/** A member that starts on request, on any release. Its argument is {@link PlainSettings} as JSON. */
import * as ck from "@ck/cluster";
import process from "node:process";
import { serveCalls } from "../../support/remote.ts";
import { SECRET } from "./load.ts";

export interface PlainSettings {
  readonly options: ck.JoinOptions;
  readonly strategy: "raft" | "etcd" | "gossip";
  readonly dir: string | undefined;
  readonly etcdUrl: string | undefined;
}

const { options, strategy, dir, etcdUrl }: PlainSettings = JSON.parse(process.argv[2]!);
const disk = dir === undefined ? {} : { dir };
const coordination = strategy === "etcd"
  ? ck.etcd({ endpoints: [etcdUrl!], ...disk })
  : strategy === "raft"
  ? ck.raft(disk)
  : ck.gossip();
let cluster: ck.Cluster;

serveCalls({
  join: async () =>
    void (cluster = await ck.Cluster.join({ ...options, coordination, secret: SECRET })),
  close: () => cluster.close(),
  health: () => cluster.health,
  members: () => cluster.members.map(({ name }) => name),
  write: (keys: string[]) => Promise.all(keys.map((key) => cluster.store("keys").set(key, key))),
  read: (keys: string[]) => Promise.all(keys.map((key) => cluster.store("keys").get(key))),
});
