import { etcdKeyValue, ExternalStrategy, keysOf } from "../../../cluster/coordination/etcd/mod.ts";
import { assertedControlPlaneBugs } from "../../planted/assertions.ts";
import { bug } from "../../planted/cluster.ts";
import { EtcdModel } from "../etcd_model.ts";
import { TIMES } from "../process.ts";
import type { Scenario } from "../scenario.ts";
import { StoreCallers } from "../store/clients.ts";
import { LocalReadChecks } from "../store/local_reads.ts";

const READS = "cluster/store/server/local_reads.ts";

/** Local reads, with Raft and with a model of etcd. */
export const scenario: Scenario = {
  diskChance: 0.5,
  workloads(world) {
    const etcd = world.chance(0.4) ? new EtcdModel(world.time, world.random) : undefined;
    return [new StoreCallers(world), new LocalReadChecks(world, etcd)];
  },
  strategy(options, { addr, sim }, { workloads, disks }) {
    const { etcd } = workloads.find((one) => one instanceof LocalReadChecks)!;
    return etcd && new ExternalStrategy({
      ...options,
      leaseMs: TIMES.leaseMs,
      keyValue: etcdKeyValue(etcd.client(addr, sim)),
      keys: keysOf("/clusterkit", "simulated"),
      stores: disks?.get(addr),
    });
  },
  bugs: [
    ...assertedControlPlaneBugs,
    bug("dirty-key-read", "A follower serves a key that has an uncommitted change.", [
      READS,
      "replica.isDirty(key)",
      "false",
    ]),
    bug("dirty-prefix-listed", "A follower lists a prefix that has an uncommitted change.", [
      READS,
      "replica?.hasDirtyKeys(text)",
      "false",
    ]),
    bug("list-without-lease", "A follower lists after its lease has expired.", [
      READS,
      " || !this.#mayRead(now)",
      "",
    ]),
    bug("list-near-expiry", "A follower lists an entry that is about to expire.", [
      READS,
      "expiryMs: this.#nearExpiryMs(now)",
      "expiryMs: now.wallMs",
    ]),
    bug("read-without-lease", "A follower serves reads after its lease has expired.", [
      READS,
      "!local.holdsReadLease?.(version, now)",
      "false",
    ]),
    bug("revocation-ignored", "A leader commits while a removed replica holds a read lease.", [
      "cluster/store/core/replication/replicator.ts",
      "if (this.assignment.isRevoking)",
      "if (false)",
    ]),
    bug("read-lease-for-old-state", "A renewal permits reads by a state that is outdated.", [
      "cluster/coordination/core/sessions/lease.ts",
      "fromVersion <= version && ",
      "",
    ]),
    bug(
      "unconfirmed-replica-read",
      "A restarted follower serves reads before its log is checked.",
      ["cluster/store/core/replica/replica.ts", "return isChecked && ", "return "],
    ),
    bug("read-near-expiry", "A follower decides on an entry that is about to expire.", [
      READS,
      "now.wallMs + LOCAL_READ_MARGIN_MS",
      "now.wallMs",
    ]),
    bug(
      "skewed-follower-reads",
      "A follower trusts its clock although most members disagree with it.",
      [
        READS,
        "this.#expiryClock.agrees(now)",
        "true",
      ],
    ),
  ],
};
