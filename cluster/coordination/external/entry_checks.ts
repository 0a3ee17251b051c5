/**
 * Keeps a process with another secret, or on a copy of the database, out of a cluster. Established
 * members are exempt, so that neither check can delay a failover.
 *
 * @module
 */
import type { State } from "../core/state.ts";
import { ClusterError } from "../errors.ts";
import { Admission, NO_SECRET, type SecretRefusal } from "./core/admission.ts";
import { Suspects } from "./core/suspects.ts";
import type { Holder } from "./controller_key.ts";
import { SecretVerifier } from "./secret_verifier.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";
import { runStep } from "../../../kit/faults.ts";

/** One process's checks. */
export class EntryChecks {
  readonly admission: Admission = new Admission();
  readonly suspects: Suspects;
  /** Why this process may never enter the cluster. */
  refusal: ClusterError | undefined;
  /** The verifier that this process writes as the controller, once it is computed. */
  verifier: string | undefined;
  readonly #options: ExternalStrategyOptions;
  readonly #secrets: SecretVerifier;
  #otherDatabase = { sinceMs: 0, lastMs: -Infinity };

  constructor(options: ExternalStrategyOptions, onUpdate: () => void) {
    const { secret, acceptedSecrets = [] } = this.#options = options;
    // After a failover of the database, running members may stay on the old primary for this long.
    this.suspects = new Suspects(options.timing.recoveryMs);
    this.#secrets = new SecretVerifier(
      secret === undefined ? [] : [secret, ...acceptedSecrets],
      (cause) => {
        if (cause !== undefined && this.verifier === undefined) {
          this.refusal = new ClusterError(
            "otherSecret",
            `Cannot join as scrypt failed to hash the secret: ${cause.message}`,
            { cause },
          );
        }
        runStep(onUpdate, options.fail);
      },
    );
  }

  /** Whether the secret permits acquiring the controller key now. It may set {@link refusal}. */
  checkSecret(
    holder: Holder | undefined,
    stored: State | undefined,
    isEstablished: boolean,
  ): boolean {
    if (this.refusal !== undefined) return false;
    if (isEstablished && this.verifier !== undefined) return true;
    const check = this.#secrets.check(holder?.verifier);
    if (check === undefined) return false;
    this.verifier = check.own;
    if (check.matches || isEstablished) return true;
    const leases = stored?.members.map(({ session, leaseMs = this.#options.leaseMs }) =>
      session ? leaseMs : 0
    );
    const verdict = this.admission.withOtherSecret(Math.max(0, ...leases ?? []));
    if (verdict === "running" || verdict === "pinned") {
      this.refusal = this.#secretError(verdict, holder!);
    }
    return verdict === "admitted";
  }

  /**
   * Returns the error that ends a candidacy which a running member does not see in its database.
   *
   * @param isStarting Whether the error becomes the {@link refusal} if it persists.
   */
  otherDatabase(addr: string, isStarting: boolean): ClusterError {
    const { clock, timing, keyValue: { service: { name, locatedBy } } } = this.#options;
    const error = new ClusterError(
      "otherDatabase",
      `Cannot join as the member at ${addr} runs this cluster on another ${name} database, and one is a copy of the other: ` +
        `correct ${locatedBy}, take another 'clusterName', or run the copy where it cannot reach the original's members`,
    );
    const [seen, nowMs, limitMs] = [this.#otherDatabase, clock.now(), timing.recoveryMs];
    // Two failovers that are far apart are no lasting mismatch.
    if (nowMs - seen.lastMs >= limitMs) seen.sinceMs = nowMs;
    seen.lastMs = nowMs;
    if (isStarting && nowMs - seen.sinceMs >= limitMs) this.refusal = error;
    return error;
  }

  #secretError(refusal: SecretRefusal, { name, addr, verifier }: Holder): ClusterError {
    const { clusterName, secret, keyValue: { service } } = this.#options;
    const difference = verifier === NO_SECRET
      ? "has no secret, and this process has one"
      : secret === undefined
      ? "has a secret, and this process has none"
      : "has another secret";
    const advice = refusal === "running"
      ? `Its controller is ${name} at ${addr}`
      : "To change a pinned secret, list the old one in 'acceptedSecrets'";
    return new ClusterError(
      "otherSecret",
      `Cannot join as the cluster ${
        JSON.stringify(clusterName)
      } in ${service.name} ${difference}: ` +
        `correct 'secret' or CK_SECRET, or take another 'clusterName'. ${advice}`,
    );
  }
}
