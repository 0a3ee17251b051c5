import { bootstrapState } from "../../../../raft/core/bootstrap.ts";
import { decodeConfig } from "../../../../raft/core/group/config.ts";
import type { ClusterConfig, Entry, NodeId } from "../../../../raft/core/entry.ts";
import type { Message } from "../../../../raft/core/message.ts";
import { MemberStorages } from "../../../../raft/driver/member_storages.ts";
import { SimDisk } from "../../../disk/disk.ts";
import { Ledger } from "../ledger.ts";
import type { Environment, Machine } from "../process/machine.ts";
import { RaftProcess } from "../process/raft_process.ts";
import { Rules } from "../rules.ts";

/** Returns the bootstrap entry for the given initial voters. */
export function bootstrapEntry(initialVoters: readonly NodeId[]): Entry {
  return bootstrapState(initialVoters.map((id) => ({ id, address: `${id}:1` }))).entries[0]!;
}

/** Creates an empty table of peer storage identities. */
export function storagesAmong(config: ClusterConfig): MemberStorages {
  return new MemberStorages(
    {
      known: [],
      remember: () => Promise.resolve(),
      failed: (error) => {
        throw error;
      },
    },
    { config, configIndex: config.voters.length > 0 ? 1 : 0 },
  );
}

/**
 * An initial voter restarted on an empty disk with its original name and bootstrap settings. It has
 * lost its votes and acknowledged entries, so it is not a valid member and is checked against a
 * separate ledger.
 */
export class WipedNode {
  readonly process: RaftProcess;
  readonly machine: Machine;

  /** Starts the process. */
  constructor(
    wiped: Machine,
    options: Readonly<Record<string, unknown>>,
    world: Environment & { readonly sends: (from: WipedNode, message: Message) => void },
  ) {
    const { initialVoters, simulation } = world;
    const ledger = new Ledger();
    const entry = bootstrapEntry(initialVoters);
    ledger.writes("bootstrap", entry, 0);
    ledger.commits("bootstrap", entry, 1);
    this.machine = {
      ...wiped,
      disk: new SimDisk(simulation.random(`disk:${wiped.slot}:wiped`)),
      snapshots: [],
      durable: undefined,
      torn: [],
      stepUs: 0,
      incarnations: 1000 + wiped.incarnations,
      storage: `${wiped.storage} wiped`,
      storages: storagesAmong(decodeConfig(entry.data)),
    };
    this.process = new RaftProcess(this.machine, options, {
      ...world,
      ledger,
      // A sole initial voter is a quorum by itself, so it forms a separate group on its new disk.
      rules: new Rules(ledger, (id) => id === wiped.id ? this.machine.durable : undefined),
      count: () => {},
      send: (_, message) => world.sends(this, message),
      sendSnapshot: () => {},
      died: ({ isDead }) => {
        if (!isDead) this.process.kill();
      },
    });
  }
}
