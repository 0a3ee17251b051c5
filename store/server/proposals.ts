import type { Command, PartitionChange } from "../../coordination/core/commands.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { Assignment } from "../core/messages.ts";
import type { Proposal } from "../core/replicator.ts";
import { parseReplicaId } from "./assignments.ts";

const WIDEN_AT_PARTITIONS = 32;

/** Sends the data plane's commands to the control plane: each once, and those of one turn together. */
export class Proposals {
  readonly #context: MemberContext;
  readonly #inFlight = new Set<string>();
  readonly #changes = new Map<string, PartitionChange>();
  readonly #storing = new Map<number, Promise<unknown>>();
  #batch: { tokens: [number, number][]; committed: Promise<unknown> } | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  add(
    partition: number,
    { type, replica, version: on }: Proposal,
    { inSync, lagging }: Pick<Assignment, "inSync" | "lagging">,
  ): void {
    const key = `${partition} ${on}`; // only one change can follow a version
    if (this.#inFlight.has(key)) return;
    this.#inFlight.add(key);
    if (type === "invalidate") return this.#assign(key, { partition, on });
    const { member, added } = parseReplicaId(replica);
    if (type === "yield") return this.#assign(key, { partition, on, next: member });
    if (type === "promote") {
      return void this.#propose({ type: "copied", member, copies: [[partition, added]], on }, [
        key,
      ]);
    }
    const synced = inSync.map((id) => parseReplicaId(id).member).filter((id) => id !== member);
    const behind = [member, ...lagging.map((id) => parseReplicaId(id).member)];
    if (type === "demote") this.#assign(key, { partition, on, synced, behind, silent: true });
    else this.#assign(key, { partition, on, synced, gone: true });
  }

  /** Commits that a partition has data from now on, before its first write. Never rejects. */
  markStored(partition: number, token: number): Promise<unknown> {
    if (!this.#storing.has(partition)) {
      this.#storing.set(
        partition,
        this.#store(partition, token).then(() => this.#storing.delete(partition)),
      );
    }
    return this.#storing.get(partition)!;
  }

  /** The pending result of {@link markStored}, for which a partition's first writes wait. */
  storing(partition: number): Promise<unknown> | undefined {
    return this.#storing.get(partition);
  }

  #store(partition: number, token: number): Promise<unknown> {
    const { state, defer } = this.#context;
    if (!hasFeature(state, "commandBatches")) {
      return this.#propose({ type: "store", partition, token });
    }
    if (this.#batch === undefined) {
      const tokens: [number, number][] = [];
      const committed = new Promise<void>((resolve) => defer(resolve)).then(() => {
        this.#batch = undefined;
        return this.#propose({ type: "storeMany", tokens: this.#widened(tokens) });
      });
      this.#batch = { tokens, committed };
    }
    this.#batch.tokens.push([partition, token]);
    return this.#batch.committed;
  }

  /** Once keys have reached many of a leader's partitions they will reach all, and one commit serves the rest. */
  #widened(tokens: readonly [number, number][]): readonly [number, number][] {
    const { state: { partitions }, leaderships } = this.#context;
    const unstored: [number, number][] = [];
    let storedCount = tokens.length;
    partitions.forEach(({ stored }, partition) => {
      const token = leaderships.tokenOf(partition);
      if (token === undefined) return;
      if (stored === undefined) unstored.push([partition, token]);
      else storedCount++;
    });
    return storedCount < WIDEN_AT_PARTITIONS ? tokens : [...new Map([...unstored, ...tokens])];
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
