/**
 * Bounds the runs of jobs that one leader has in progress, over all its partitions.
 *
 * @module
 */
import type { MemberContext } from "../../../coordination/member_context.ts";

/** More would block the event loop. */
const MAX_STARTS_PER_TURN = 200;

/** The jobs of one partition. */
export interface RunSource {
  /** The runs that take a place. */
  readonly running: number;
  /** The due time of its first waiting run, or `Infinity`. */
  readonly waitingSinceMs: number;
  /** Grants that run. */
  startNext(): void;
}

/** Starts the waiting run that has been due for longest, whenever a place is free. */
export class RunQueue {
  readonly sources: Set<RunSource> = new Set();
  readonly #concurrency: number;
  readonly #defer: MemberContext["defer"];
  #isStartDue = false;

  constructor(concurrency: number, defer: MemberContext["defer"]) {
    this.#concurrency = concurrency;
    this.#defer = defer;
  }

  /** Whether a run that is due now need not wait. */
  get isClear(): boolean {
    return this.#hasRoom && this.#first === undefined;
  }

  /** Call when a run may have ended or begun to wait. */
  update(): void {
    if (this.#isStartDue || this.#first === undefined) return;
    this.#isStartDue = true;
    this.#defer(() => {
      for (let count = 0; count < MAX_STARTS_PER_TURN && this.#hasRoom; count++) {
        this.#first?.startNext();
      }
      this.#isStartDue = false;
      if (this.#hasRoom) this.update();
    });
  }

  get #hasRoom(): boolean {
    let running = 0;
    for (const source of this.sources) running += source.running;
    return running < this.#concurrency;
  }

  get #first(): RunSource | undefined {
    let first: RunSource | undefined;
    for (const source of this.sources) {
      if (source.waitingSinceMs < (first?.waitingSinceMs ?? Infinity)) first = source;
    }
    return first;
  }
}
