import type { NodeId } from "../../../../raft/core/entry.ts";
import type { Plan } from "../../../campaign/plan.ts";
import type { Group } from "../group.ts";
import { isQuorum } from "../overlap.ts";
import { numberIn } from "../settings.ts";

/**
 * A fault that remains after the others end: a slow disk, a crashed member or a one-way link
 * failure. The unaffected nodes must make progress. If they are not a quorum, the fault is healed.
 */
export class LastingFault {
  /** Nodes exempt from the recovery checks. */
  readonly excused = new Set<NodeId>();
  readonly #group: Group;
  readonly #kind: string;
  readonly #slot: number;
  #heal: (() => void) | undefined;

  /** Injects the fault on an initial voter chosen by the seed. */
  constructor(plan: Plan, group: Group) {
    this.#group = group;
    this.#slot = plan.seed % plan.nodes;
    const { settings } = plan;
    const resistsDisruption = settings["preVote"] === true && settings["checkQuorum"] === true;
    const kind = String(settings["lasting"] ?? "");
    // Without PreVote and CheckQuorum, a node that receives nothing disrupts every leader.
    this.#kind = kind === "oneWay" && !resistsDisruption ? "" : kind;
    const machine = group.machines[this.#slot]!;
    if (this.#kind === "slowDisk") {
      machine.diskUs.sync = 3000 * numberIn(settings, "electionTimeoutMs");
      this.#excuse(() => machine.diskUs.sync = machine.diskUs.usualSync);
      // Restart it so that it cannot remain leader without an election.
      group.crash(this.#slot);
      group.start(this.#slot);
    } else if (this.#kind === "crashed") {
      group.crash(this.#slot);
      this.#excuse(() => group.start(this.#slot));
    } else if (this.#kind === "oneWay") {
      const other = (this.#slot + 1) % plan.nodes;
      const [from, to] = plan.seed % 3 === 0 ? [other, this.#slot] : [this.#slot, other];
      const end = group.network.conditions.begin({
        cut: true,
        covers: (a, b) => a === from && b === to,
      });
      this.#excuse(end);
      // If either node leads, the other may be unable to follow it.
      this.excused.add(group.machines[other]!.id);
    }
  }

  /** Heals the fault unless the other nodes are a quorum in every active configuration. */
  healIfNoQuorum(): void {
    if (this.#heal === undefined) return;
    const { id } = this.#group.machines[this.#slot]!;
    const others = (node: NodeId): boolean =>
      node !== id && !this.excused.has(node) && !this.#group.isLost(node);
    const { ledger, running } = this.#group;
    // Include the committed configuration, which only a crashed node may know.
    const configs = [ledger.config!, ...running.map(({ status }) => status.config)]
      .filter(({ voters }) => voters.length > 0);
    if (configs.every((config) => isQuorum(config, others))) return;
    // A sole voter must become leader despite its slow disk.
    const isAlone = configs.every(({ voters, votersOutgoing }) =>
      voters.length === 1 && voters[0] === id && votersOutgoing.length === 0
    );
    if (this.#kind === "slowDisk" && isAlone) return;
    this.heal();
  }

  /** Ends the fault and returns whether it was active. */
  heal(): boolean {
    if (this.#heal === undefined) return false;
    this.#heal();
    this.#heal = undefined;
    this.excused.clear();
    return true;
  }

  /** Records that the group recovered while the fault was active. */
  countRecovery(): void {
    if (this.#heal !== undefined) this.#group.count(`recovered despite: ${this.#kind}`);
  }

  #excuse(heal: () => void): void {
    this.excused.add(this.#group.machines[this.#slot]!.id);
    this.#heal = heal;
  }
}
