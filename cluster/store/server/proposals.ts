import type { Command, PartitionChange } from "../../coordination/core/commands.ts";
import { refusesFirstWrite } from "../../coordination/core/replicas/stand_ins.ts";
import { hasLastEstablishedReplica } from "../../coordination/core/replicas/probation.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { Assignment } from "../core/replication/messages.ts";
import type { Proposal } from "../core/replication/replicator.ts";
import { parseReplicaId } from "./assignments.ts";

const WIDEN_AT_PARTITIONS = 32;

/** Sends the data plane's commands to the control plane: each once, and those of one turn together. */
export class Proposals {
  readonly #context: MemberContext;
  readonly #inFlight = new Set<string>();
  readonly #changes = new Map<string, PartitionChange>();
  readonly #storing = new Map<number, Promise<unknown>>();
  #batch: { epochs: [number, number][]; committed: Promise<unknown> } | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  add(
    partition: number,
    { type, replica, version: expectedVersion }: Proposal,
    { inSync, lagging }: Pick<Assignment, "inSync" | "lagging">,
  ): void {
    if (type === "yield") this.#context.leaderships.markUrgent(partition);
    // A handoff can take long, and each new version would prompt another request. A successor that
    // is behind yields in turn.
    if (type === "yield" && this.#context.state.partitions[partition]!.nextLeader) return;
    const { member, addedVersion } = parseReplicaId(replica);
    if (type === "demote" && hasLastEstablishedReplica(this.#context.state, partition, member)) {
      return;
    }
    const key = `${partition} ${expectedVersion}`; // only one change can follow a version
    if (this.#inFlight.has(key)) return;
    this.#inFlight.add(key);
    if (type === "invalidate") return this.#assign(key, { partition, expectedVersion });
    if (type === "yield") {
      return this.#assign(key, { partition, expectedVersion, nextLeader: member });
    }
    if (type === "promote") {
      return void this.#propose({
        type: "markInSync",
        member,
        replicas: [[partition, addedVersion]],
        expectedVersion,
      }, [
        key,
      ]);
    }
    const remaining = inSync.map((id) => parseReplicaId(id).member).filter((id) => id !== member);
    const demoted = [member, ...lagging.map((id) => parseReplicaId(id).member)];
    if (type === "demote") {
      this.#assign(key, {
        partition,
        expectedVersion,
        inSync: remaining,
        lagging: demoted,
        unreachable: true,
      });
    } else this.#assign(key, { partition, expectedVersion, inSync: remaining, replicaLost: true });
  }

  /** Commits that a partition has data from now on, before its first write. Never rejects. */
  markStored(partition: number, epoch: number): Promise<unknown> {
    if (!this.#storing.has(partition)) {
      this.#storing.set(
        partition,
        this.#store(partition, epoch).then(() => this.#storing.delete(partition)),
      );
    }
    return this.#storing.get(partition)!;
  }

  /** The pending result of {@link markStored}, for which a partition's first writes wait. */
  storing(partition: number): Promise<unknown> | undefined {
    return this.#storing.get(partition);
  }

  #store(partition: number, epoch: number): Promise<unknown> {
    const { defer } = this.#context;
    if (this.#batch === undefined) {
      const epochs: [number, number][] = [];
      const committed = new Promise<void>((resolve) => defer(resolve)).then(() => {
        this.#batch = undefined;
        return this.#propose({ type: "storeMany", epochs: this.#widened(epochs) });
      });
      this.#batch = { epochs, committed };
    }
    this.#batch.epochs.push([partition, epoch]);
    return this.#batch.committed;
  }

  /** Once keys have reached many of a leader's partitions they will reach all, and one commit serves the rest. */
  #widened(epochs: readonly [number, number][]): readonly [number, number][] {
    const { state, state: { partitions }, leaderships } = this.#context;
    const unstored: [number, number][] = [];
    let storedCount = epochs.length;
    partitions.forEach(({ storeGeneration }, partition) => {
      const epoch = leaderships.epochOf(partition);
      if (epoch === undefined) return;
      if (storeGeneration === undefined) unstored.push([partition, epoch]);
      else storedCount++;
    });
    if (storedCount < WIDEN_AT_PARTITIONS) return epochs;
    const added = unstored.filter(([partition]) => !refusesFirstWrite(state, partition));
    return [...new Map([...added, ...epochs])];
  }

  #assign(key: string, change: PartitionChange): void {
    if (this.#changes.set(key, change).size > 1) return;
    this.#context.defer(() => {
      const [keys, changes] = [[...this.#changes.keys()], [...this.#changes.values()]];
      this.#changes.clear();
      void this.#propose({ type: "assign", changes, atMs: 0 }, keys);
    });
  }

  async #propose(command: Command, keys: readonly string[] = []): Promise<void> {
    await this.#context.propose(command).catch(() => {}); // its cause remains, so it is proposed again
    for (const key of keys) this.#inFlight.delete(key);
  }
}
