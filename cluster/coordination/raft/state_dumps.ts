import type { MemberStorage } from "../storage/member_storage.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { RaftGroup } from "./group.ts";

/** Options of {@link StateDumps}. */
export interface StateDumpsOptions extends Pick<StrategyOptions, "clock" | "logger"> {
  readonly stores: MemberStorage;
  readonly group: () => RaftGroup | undefined;
}

/** Minimum interval between writes of `state.json`. */
const DUMP_INTERVAL_MS = 1_000;

/** Writes `state.json`. The next start takes a Raft log that ends before it for damaged. */
export class StateDumps {
  /** Resolves once no write is in progress. */
  idle: Promise<void> = Promise.resolve();
  readonly #options: StateDumpsOptions;
  #cancel: (() => void) | undefined;
  #isClosed = false;

  constructor(options: StateDumpsOptions) {
    this.#options = options;
  }

  /** Called after each change of the state. */
  schedule(): void {
    const { stores, clock } = this.#options;
    if (!stores.durable || this.#isClosed) return;
    this.#cancel ??= clock.setTimer(DUMP_INTERVAL_MS, () => this.#dump());
  }

  /** Writes a change that is still scheduled. */
  close(): Promise<void> {
    this.#isClosed = true;
    if (this.#cancel !== undefined) this.#dump();
    return this.idle;
  }

  #dump(): void {
    const { stores, logger } = this.#options;
    const group = this.#options.group();
    this.#cancel?.();
    this.#cancel = undefined;
    if (group === undefined) return;
    const { state, node: { status: { durableIndex, appliedIndex } } } = group;
    if (durableIndex < appliedIndex) return this.schedule();
    this.idle = this.idle.then(() => stores.dumpState(state)).catch((error) =>
      logger.warn("state.json was not written", { error })
    );
  }
}
