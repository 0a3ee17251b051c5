/**
 * The leaders' check that a write meets the policy of its store or queue. It runs in the step that
 * appends the write, so no reclaim can come between the two.
 *
 * @module
 */
import { policyVersionOf } from "../../coordination/core/reducer/policies.ts";
import {
  NO_STATE,
  type PolicyKind,
  type PolicyRecord,
  type State,
} from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { PolicyCheck } from "../core/executor.ts";
import { isGrouped, QUEUE_NAMESPACES, queueOf, TASKS } from "../core/keys.ts";
import { isRead, type Operation, REFUSED, type Refused } from "../core/operation.ts";
import type { Procedure } from "../core/procedure.ts";

export const POLICY_KINDS: readonly PolicyKind[] = ["stores", "queues"];

interface Slot {
  record: PolicyRecord;
  /** The version of the state at the policy's arrival, or at this member's last write under it. */
  usedVersion: number;
  isUnmarking: boolean;
}

/** Knows the policies in the state that this member's leaders have applied. */
export class PolicyGate implements PolicyCheck {
  readonly slots: Record<PolicyKind, ReadonlyMap<string, Slot>> = {
    stores: new Map(),
    queues: new Map(),
  };
  /** Set by the service of queues. Yields the queues that have a worker on this member or its clients. */
  workedQueues: () => Iterable<string> = () => [];
  readonly #context: Pick<MemberContext, "propose">;
  #state: State = NO_STATE;
  #hasMarks = false;

  constructor(context: Pick<MemberContext, "propose">) {
    this.#context = context;
  }

  update(state: State): void {
    const previous = this.#state;
    this.#state = state;
    if (state.stores === previous.stores && state.queues === previous.queues) return;
    // A member that has just started knows nothing about the use of a policy.
    const usedVersion = previous === NO_STATE ? 0 : state.version;
    this.#hasMarks = false;
    for (const kind of POLICY_KINDS) {
      const slots = new Map<string, Slot>();
      for (const record of state[kind] ?? []) {
        const slot = this.slots[kind].get(record.name) ??
          { record, usedVersion, isUnmarking: false };
        slot.record = record;
        slots.set(record.name, slot);
        this.#hasMarks ||= record.markedVersion !== undefined;
      }
      this.slots[kind] = slots;
    }
  }

  /** Returns why an operation must not be executed now. */
  refuse(operation: Operation, procedures: ReadonlyMap<string, Procedure>): Refused | undefined {
    if (operation.policyVersion === 0 && !this.#hasMarks) return undefined;
    const { type, key, policyVersion } = operation;
    const isQueue = type === "call" && key.startsWith(TASKS);
    if (isRead(type) || (isGrouped(key) && !isQueue)) return undefined;
    // Until its procedure is loaded, a call is refused anyway.
    const taskKey = isQueue ? procedures.get(QUEUE_NAMESPACES[0]!)?.budgetKeyOf(operation) : key;
    if (taskKey === undefined) return undefined;
    const kind = isQueue ? "queues" : "stores";
    const slot = this.slots[kind].get(isQueue ? queueOf(taskKey) : key.slice(0, key.indexOf("\0")));
    if (policyVersionOf(slot?.record) < policyVersion) return REFUSED.noPolicy;
    if (slot === undefined) return undefined;
    slot.usedVersion = this.#state.version;
    if (slot.record.markedVersion === undefined) return undefined;
    this.#unmark(kind, slot);
    return REFUSED.busy;
  }

  /** After a failure, the write's next attempt proposes it again. */
  #unmark(kind: PolicyKind, slot: Slot): void {
    if (slot.isUnmarking) return;
    slot.isUnmarking = true;
    const finish = () => slot.isUnmarking = false;
    const names = [slot.record.name];
    // The proposal must not change the state within a leader's step.
    Promise.resolve()
      .then(() => this.#context.propose({ type: "reclaimPolicies", kind, step: "keep", names }))
      .then(finish, finish);
  }
}
