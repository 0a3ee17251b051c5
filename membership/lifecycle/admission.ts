/**
 * Delays readiness until the cluster reaches a minimum size, so the first pod does not get the
 * whole workload.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { NodeAdmission } from "../view/events.ts";

/** Options of {@link Admission}. */
export interface AdmissionOptions {
  /** Members required for admission, including this node. At least 1. */
  readonly minClusterSize: number;
  /**
   * Time from {@link Admission.begin} until admission regardless of size; `undefined` waits
   * forever.
   */
  readonly waitTimeoutMs: number | undefined;
  /** Measures the wait. */
  readonly clock: Clock;
  /** Called once, when the node is admitted. */
  readonly onAdmitted: (admission: NodeAdmission) => void;
}

/** Tracks a node's admission, which losing members does not revoke. */
export class Admission {
  /** Resolves when the node is admitted; rejects with {@link StoppedError} when it is stopped before. */
  readonly ready: Promise<void>;
  readonly #options: AdmissionOptions;
  #resolve!: () => void;
  #reject!: (error: Error) => void;
  #size = 1;
  #state: "idle" | "waiting" | "admitted" | "closed" = "idle";
  #cancel: () => void = () => {};

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.ready = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.ready.catch(() => {}); // awaiting `ready` is optional
  }

  /** Whether the node was admitted. */
  get admitted(): boolean {
    return this.#state === "admitted";
  }

  /** Starts the wait. */
  begin(): void {
    if (this.#state !== "idle") return;
    this.#state = "waiting";
    const { clock, waitTimeoutMs } = this.#options;
    if (this.#size < this.#options.minClusterSize && waitTimeoutMs !== undefined) {
      this.#cancel = clock.setTimer(waitTimeoutMs, () => this.#admit(true));
    }
    this.update(this.#size);
  }

  /** Records the member count. */
  update(size: number): void {
    this.#size = size;
    if (this.#state === "waiting" && size >= this.#options.minClusterSize) this.#admit(false);
  }

  /** Rejects a pending admission on shutdown. */
  close(): void {
    if (this.#state === "admitted" || this.#state === "closed") return;
    this.#state = "closed";
    this.#cancel();
    this.#reject(new StoppedError("wait for admission"));
  }

  #admit(timedOut: boolean): void {
    if (this.#state !== "waiting") return;
    this.#state = "admitted";
    this.#cancel();
    this.#resolve();
    this.#options.onAdmitted(Object.freeze({ size: this.#size, timedOut }));
  }
}
