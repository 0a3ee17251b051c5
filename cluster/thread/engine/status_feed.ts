import { NO_STATE, type State } from "../../coordination/core/state.ts";
import type { LocalLifecycle } from "../../local_lifecycle.ts";
import type { EngineMessage, EngineStatus } from "../protocol.ts";
import { COUNTER, type SharedMemory } from "../shared_memory.ts";
import { patchOf } from "../state_patch.ts";

/** Finds what has changed in the engine since its last message. */
export class StatusFeed {
  /** Health is too costly to compute for every message. */
  isStale: boolean = true;
  readonly #shared: SharedMemory;
  #lifecycle: LocalLifecycle | undefined;
  #state: State = NO_STATE;
  #status = "";

  constructor(shared: SharedMemory) {
    this.#shared = shared;
  }

  attach(lifecycle: LocalLifecycle): void {
    this.#lifecycle = lifecycle;
  }

  next(): Omit<EngineMessage, "batch"> | undefined {
    if (this.#lifecycle === undefined || !this.isStale) return undefined;
    this.isStale = false;
    const { addr, options: { secret, encryption }, runtime, servesCalls } = this.#lifecycle;
    const { state, local, data, health, monitor, leaderships, soleReplicas } = runtime!;
    const { member, session, leaseMs, failoverMs, holdsLease, hasQuorum } = local;
    const status: EngineStatus = {
      name: runtime!.name,
      addr,
      config: { secret: secret !== undefined, encryption },
      member,
      session,
      leaseMs,
      failoverMs,
      holdsLease,
      hasQuorum,
      health,
      servesCalls,
      lapses: this.#shared.count(COUNTER.lapses),
      clockSkewMs: data.clockSkewMs,
      startedMembers: state.members.map(({ id }) => id).filter((id) => monitor.hasStarted(id)),
    };
    const isSameStatus = this.#status === (this.#status = JSON.stringify(status));
    if (state === this.#state) return isSameStatus ? undefined : { status };
    const patch = patchOf(this.#state, this.#state = state);
    const epochCounts = state.partitions.map((_, partition) => leaderships.countOf(partition));
    return {
      status,
      state: { patch, visible: patchOf(state, soleReplicas.forView(state)), epochCounts },
    };
  }
}
