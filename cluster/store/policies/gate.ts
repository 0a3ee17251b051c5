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
import type { PolicyCheck } from "../core/leader/limits.ts";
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
  readonly slots: Record<PolicyKind, Map<string, Slot>> = {
    stores: new Map(),
    queues: new Map(),
  };
  /** Set by the service of queues. Yields the queues that have a worker on this member or its clients. */
  workedQueues: () => Iterable<string> = () => [];
  readonly #context: Pick<MemberContext, "propose">;
  readonly #marks: Record<PolicyKind, number> = { stores: 0, queues: 0 };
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
    for (const kind of POLICY_KINDS) {
      if (state[kind] !== previous[kind]) this.#index(kind, state[kind] ?? [], usedVersion);
    }
    this.#hasMarks = this.#marks.stores + this.#marks.queues > 0;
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

  #index(kind: PolicyKind, records: readonly PolicyRecord[], usedVersion: number): void {
    const slots = this.slots[kind];
    this.#marks[kind] = 0;
    for (const record of records) {
      const slot = slots.get(record.name);
      if (slot === undefined) slots.set(record.name, { record, usedVersion, isUnmarking: false });
      else slot.record = record;
      if (record.markedVersion !== undefined) this.#marks[kind]++;
    }
    if (slots.size === records.length) return;
    const names = new Set(records.map(({ name }) => name));
    for (const name of slots.keys()) if (!names.has(name)) slots.delete(name);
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
