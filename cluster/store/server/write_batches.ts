import type { MemberContext } from "../../coordination/member_context.ts";
import { detached } from "../../../kit/context.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import type { PartitionLeader } from "./partition_leader.ts";

/** Leaves a late timer some of the 20 ms that are promised. */
const BATCH_MS = 16;

/** Replicates the leader-only writes of all partitions together, and before a handoff. */
export class WriteBatches {
  readonly #context: MemberContext;
  readonly #leaders: ReadonlyMap<number, PartitionLeader>;
  readonly #due = new Set<PartitionLeader>();
  #guardsHandoffs = false;
  #cancel: (() => void) | undefined;

  constructor(context: MemberContext, leaders: ReadonlyMap<number, PartitionLeader>) {
    this.#context = context;
    this.#leaders = leaders;
  }

  /** Flushes a leader with the next batch. */
  add(leader: PartitionLeader): void {
    this.#due.add(leader);
    this.#cancel ??= detached(() => this.#context.clock.setTimer(BATCH_MS, () => this.flush()));
  }

  /** Makes handoffs wait for uncommitted changes from now on. */
  guardHandoffs(): void {
    if (this.#guardsHandoffs) return;
    this.#guardsHandoffs = true;
    const { leaderships, clock, local } = this.#context;
    leaderships.add(async (partition, { signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      const leader = this.#leaders.get(partition);
      // With a database a handoff waits longer, since no replica may outlive the shutdown.
      const waitMs = leader?.replica.database ? local.timing.recoveryMs : local.timing.responseMs;
      if (leader !== undefined) await within(clock, waitMs, leader.settled());
    });
  }

  flush(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    const due = [...this.#due];
    this.#due.clear();
    for (const leader of due) leader.flush();
  }
}
