import type { Caller } from "../../coordination/engine.ts";
import type { Call } from "./call.ts";

/** Well within the five minutes for which leaders remember a write. */
const MAX_RETRY_AGE_MS = 60_000;
const MAX_BACKOFF_MS = 250;
/** Time for a follower to apply a deletion and report that it has room again. */
const FOLLOWER_FULL_MS = 200;

type Context = Pick<Caller, "clock" | "local" | "wallMs">;

/** Decides whether and when a refused call is sent again. */
export class Retries {
  readonly #context: Context;
  readonly #dueMs = new Map<Call, number>();
  /** By partition, when its leader last refused a call because of a load. */
  readonly #loadingMs = new Map<number, number>();

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Schedules the retry of a call whose `refusal` is set. Returns false if that refusal is final.
   *
   * @param isRestoring Whether a refusal for a restore is true. The leader may not know yet that one has ended.
   */
  schedule(call: Call, isRestoring: boolean): boolean {
    const { clock, local } = this.#context;
    const { refusal } = call, nowMs = clock.now(), ageMs = nowMs - call.startedMs;
    if (refusal === "loading") this.#loadingMs.set(call.partition, nowMs);
    const isFinal = refusal === "full" || refusal === "unsupported" || refusal === "largeValue" ||
      (refusal === "followerFull" && ageMs >= FOLLOWER_FULL_MS) ||
      (refusal === "restoring" && isRestoring) ||
      // A leader whose disk fails hands off within a lease, if another replica can take over.
      (refusal === "diskFailed" && ageMs >= local.leaseMs);
    if (!isFinal) this.#dueMs.set(call, nowMs + Math.min(MAX_BACKOFF_MS, ageMs / 4));
    return !isFinal;
  }

  /** Whether the calls of a partition wait for a load. */
  isLoading(partition: number): boolean {
    const sinceMs = this.#context.clock.now() - (this.#loadingMs.get(partition) ?? -Infinity);
    return sinceMs <= 2 * MAX_BACKOFF_MS;
  }

  has(call: Call): boolean {
    return this.#dueMs.has(call);
  }

  /** Returns whether the call had a retry scheduled. */
  cancel(call: Call): boolean {
    return this.#dueMs.delete(call);
  }

  /** The calls to send again. Each stays scheduled until {@link cancel}. */
  due(nowMs: number): readonly Call[] {
    return [...this.#dueMs].flatMap(([call, dueMs]) => nowMs >= dueMs ? call : []);
  }

  /** Whether a leader may have forgotten a write, so that another attempt could apply it twice. */
  isTooOld(call: Call): boolean {
    const { clock, wallMs } = this.#context;
    // The monotonic clock stands still while a machine sleeps.
    const ageMs = Math.max(clock.now() - call.startedMs, wallMs() - call.startedWallMs);
    return call.openWrites > 0 && ageMs > MAX_RETRY_AGE_MS;
  }
}
