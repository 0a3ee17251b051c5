/**
 * Fails a start that cannot succeed, as with a wrong secret, unless some other process responds. The
 * first seed to refuse may be the misconfigured one.
 *
 * @module
 */
import { ClusterError } from "../errors.ts";
import { SECRET_GRACE_MS } from "../seeds/rejections.ts";
import type { SeedListOptions } from "../seeds/seed_list.ts";

/** Options of {@link StartDenials}. */
export interface StartDenialsOptions extends Pick<SeedListOptions, "addr" | "clock" | "seeds"> {
  readonly clusterName: string;
  /** Called when the only responses so far have another secret, cluster name or strategy. */
  readonly denied: (error: ClusterError) => void;
}

/** The reasons to give up one start. */
export class StartDenials {
  /** Whether any other process has responded. */
  isAnswered: boolean = false;
  readonly #options: StartDenialsOptions;
  readonly #foreign = new Set<string>();
  #cancelGrace: (() => void) | undefined;

  constructor(options: StartDenialsOptions) {
    this.#options = options;
  }

  /** Fails the start after a grace period, if there is still a refusal then. */
  denyUnlessAnswered(refusal: () => ClusterError | undefined): void {
    if (this.isAnswered) return;
    this.#cancelGrace ??= this.#options.clock.setTimer(SECRET_GRACE_MS, () => {
      this.#cancelGrace = undefined;
      const error = this.isAnswered ? undefined : refusal();
      if (error !== undefined) this.#options.denied(error);
    });
  }

  /** Gives up a start when all other seeds belong to a cluster of another name. */
  foreignAt(addr: string, other: string): void {
    const { seeds, clusterName, denied, addr: own } = this.#options;
    if (!seeds.includes(addr) || this.isAnswered) return;
    this.#foreign.add(addr);
    if (!seeds.every((seed) => seed === own || this.#foreign.has(seed))) return;
    denied(
      new ClusterError(
        "otherSettings",
        `Cannot join as the settings must be the cluster's: ${addr} belongs to '${other}', and 'clusterName' is '${clusterName}'`,
      ),
    );
  }

  close(): void {
    this.#cancelGrace?.();
  }
}
