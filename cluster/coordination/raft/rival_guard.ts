/**
 * Connects {@link judgeRival} to a member.
 *
 * @module
 */
import type { Hello } from "../core/bootstrap/hello.ts";
import { holdsData, judgeRival, type Party } from "../core/bootstrap/rivals.ts";
import { SupersededError } from "../faults.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { RaftGroup } from "./group.ts";
import type { HistoryGuardOptions } from "./history_guard.ts";

/** Options of {@link RivalGuard}. */
export interface RivalGuardOptions
  extends
    Pick<StrategyOptions, "logger" | "raise">,
    Pick<HistoryGuardOptions, "identity" | "transition" | "dropSession"> {
  readonly own: () => Party;
  readonly halt: (error: Error) => void;
}

/** Another cluster counts as running for this long after its last hello. */
export const RIVAL_TTL_MS = 3_000;

/** The health reason of a cluster that serves beside the sender of a hello. */
export function describeRival(kind: string, own: string, { name, addr, cluster }: Hello): string {
  return `a second ${kind} is running beside ${own} with its own data, ${
    cluster!.id
  } with ${name} at ${addr}: see ClusterSplit in the runbook`;
}

/** Ends or reports a second cluster of this name. */
export class RivalGuard {
  readonly #options: RivalGuardOptions;

  constructor(options: RivalGuardOptions) {
    this.#options = options;
  }

  /** Takes a peer's hello. */
  observe(hello: Hello): void {
    const { identity: { group }, own, transition, raise } = this.#options;
    if (group === undefined || hello.cluster?.id === group.cluster) return;
    const verdict = judgeRival(own(), hello);
    if (verdict === "yield") transition(() => this.#yield(group, hello));
    if (verdict === "report") {
      raise?.("split", describeRival("cluster", group.cluster, hello), RIVAL_TTL_MS);
    }
  }

  async #yield(group: RaftGroup, { addr, cluster }: Hello): Promise<void> {
    const { identity, logger, dropSession, halt } = this.#options;
    const cause = `it has bootstrapped a second cluster beside ${
      cluster!.id
    }, which runs at ${addr} and has it as a seed`;
    dropSession();
    // Every first write needs a commit, so the state of a closed group shows all of them.
    await group.close();
    if (holdsData(group.state)) {
      return halt(
        new SupersededError(
          `${cause}. Restart this process to join that cluster without the writes accepted here, ` +
            "and give all members three seeds",
        ),
      );
    }
    logger.warn(`this member is rejoining, as ${cause}`);
    await identity.replaceLog(group, { reason: "empty", entries: 0 }, false);
  }
}
