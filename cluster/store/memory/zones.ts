/**
 * A member's part in relieving a small zone: it reports sizes to the controller, and has writes
 * wait while its replicas move away.
 *
 * @module
 */
import { MAX_QUOTAS, type MemoryReport } from "../../coordination/core/replicas/partition_sizes.ts";
import { burdenedMembers, replicaCountOf } from "../../coordination/core/replicas/zone_shares.ts";
import { type MemberId, nameOf, type State } from "../../coordination/core/state.ts";
import { exceeds } from "../../coordination/placement/shares.ts";
import { storeNamespace } from "../core/keys.ts";
import type { Usage } from "../core/memory/usage.ts";
import type { Replicas } from "../server/replicas.ts";

/** Writes fail again if no replica has left a full member for this long. */
const MAX_STALL_MS = 10_000;

interface Quota {
  readonly name: string;
  readonly maxBytes: number;
  readonly bytesIn: (data: Pick<Usage, "bytesOf" | "bytesOfQueue">) => number;
}

/** Measures the partitions that a member leads. */
export function sizesOf(
  state: State,
  member: MemberId,
  { all, usage }: Replicas,
): Omit<MemoryReport, "budgetBytes"> {
  const shareOf = ({ bytesIn, maxBytes }: Quota) => bytesIn(usage) / maxBytes;
  const quotas = quotasOf(state).sort((a, b) => shareOf(b) - shareOf(a)).slice(0, MAX_QUOTAS);
  return {
    quotas: quotas.map(({ name, maxBytes }) => [name, maxBytes]),
    sizes: [...all].filter(([id]) => state.partitions[id]?.leader?.member === member).map((
      [id, { replica }],
    ) => [id, replica.pinnedBytes, ...quotas.map(({ bytesIn }) => bytesIn(replica.entries))]),
  };
}

function quotasOf({ stores = [], queues = [] }: State): Quota[] {
  const quotas: Quota[] = [];
  for (const { name, evict, maxBytes } of stores) {
    if (evict || !maxBytes) continue;
    const namespace = storeNamespace(name);
    quotas.push({ name: `store ${name}`, maxBytes, bytesIn: (data) => data.bytesOf(namespace) });
  }
  for (const { name, policy: { maxBytes } } of queues) {
    if (!maxBytes) continue;
    quotas.push({ name: `queue ${name}`, maxBytes, bytesIn: (data) => data.bytesOfQueue(name) });
  }
  return quotas;
}

/** Tracks whether a full member can expect the controller to move replicas to other zones. */
export class Relief {
  #state: State | undefined;
  #excess = 0;
  #untilMs = -Infinity;

  /** Called with each measurement while the member is full. */
  isExpected(state: State, member: MemberId, nowMs: number, wallMs: number): boolean {
    if (state !== this.#state) {
      const excess = excessOf(state, nameOf(member));
      if (excess !== this.#excess) this.#untilMs = nowMs + MAX_STALL_MS;
      this.#state = state;
      this.#excess = excess;
    }
    return this.#excess > 0 && nowMs < this.#untilMs && wallMs >= (state.pausedUntilMs ?? 0);
  }

  /** Called when the member has room. */
  reset(): void {
    this.#state = undefined;
    this.#excess = 0;
  }
}

/** The number of replicas that the lowest limit of its zone would take off a member. */
function excessOf(state: State, name: string): number {
  const own = burdenedMembers(state).find((member) => member.name === name);
  return own !== undefined && exceeds(own.spread, own.relaxed)
    ? replicaCountOf(state, name) - Math.ceil(own.relaxed)
    : 0;
}
