/**
 * What an operator sees of policies: their list, the warning near their limit, and the call that drops one.
 *
 * @module
 */
import { shown } from "../../../kit/pure/words.ts";
import { assertConsensus } from "../../coordination/coordination.ts";
import { MAX_POLICIES, whyKept } from "../../coordination/core/reducer/policies.ts";
import { type PolicyKind, policyNamed, type PolicyRecord } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { parseStoreName, storeNameOf, type StoreType } from "../../store/core/keys.ts";
import { POLICY_KINDS } from "../../store/policies/gate.ts";
import { reclaimerOf } from "../../store/policies/reclaimer.ts";
import { serveSurveys, survey } from "../../store/policies/survey.ts";

const WARNING_COUNT = Math.ceil(0.8 * MAX_POLICIES);
const CHECK_MS = 10_000;

/** One row of the list. */
export interface PolicyStatus {
  readonly type: StoreType | "queue";
  readonly name: string;
  /** The options that differ from their defaults. */
  readonly policy: object;
  /** Why it cannot be reclaimed now. It is absent if it can. */
  readonly kept?: ReturnType<typeof whyKept> | "inUse";
}

/** The operator's commands. */
export interface PolicyCommands {
  list(): Promise<readonly PolicyStatus[]>;
  /** @throws {RangeError} Without such a policy. @throws {ClusterError} `notEmpty`, `noLeader` */
  drop(type: PolicyStatus["type"], name: string): Promise<void>;
}

/** Starts a member's part in the surveys and the warning. */
export function servePolicies(context: StoreContext): PolicyCommands {
  serveSurveys(context);
  watchPolicies(context);
  return {
    list: () => listPolicies(context, POLICY_KINDS),
    drop: (type, name) => dropPolicy(context, type, name),
  };
}

async function listPolicies(
  context: StoreContext,
  kinds: readonly PolicyKind[],
): Promise<readonly PolicyStatus[]> {
  const lists = await Promise.all(kinds.map(async (kind) => {
    const { inUse } = await survey(context, kind, "count");
    return (context.state[kind] ?? []).map((record): PolicyStatus => ({
      ...kind === "stores" ? parseStoreName(record.name) : { type: "queue", name: record.name },
      policy: optionsOf(record),
      kept: whyKept(record) ?? (inUse.has(record.name) ? "inUse" : undefined),
    }));
  }));
  return lists.flat();
}

function optionsOf(record: PolicyRecord): object {
  if ("evict" in record) {
    const { evict, maxBytes, persist } = record;
    return { evict: evict ? "lru" : undefined, maxBytes, persist };
  }
  const { concurrency, ordered, rate, ...others } = record.policy;
  const hasLimits = (concurrency ?? ordered ?? rate) !== undefined;
  return { ...hasLimits && { perKey: { concurrency, ordered, rate } }, ...others };
}

async function dropPolicy(
  context: StoreContext,
  type: PolicyStatus["type"],
  name: string,
): Promise<void> {
  const action = `drop the policy of the ${type} ${shown(name)}`;
  const kind = type === "queue" ? "queues" : "stores";
  const recordName = type === "queue" ? name : storeNameOf(type, name);
  assertConsensus(context.coordination, action);
  if (policyNamed(context.state, kind, recordName) === undefined) {
    throw new RangeError(`Cannot ${action} as it has none`);
  }
  await reclaimerOf(context, kind).reclaim([recordName], "force");
  const record = policyNamed(context.state, kind, recordName);
  if (record === undefined) {
    return context.logger.warn("an operator has dropped a policy", { type, name });
  }
  const cause = whyKept(record) === "paused"
    ? "it is paused: resume it first"
    : `it is in use: ${kind === "queues" ? "close its workers and " : ""}clear it first`;
  throw new ClusterError("notEmpty", `Cannot ${action} as ${cause}`);
}

/** Lets the leader of partition 0 warn while too many policies cannot be reclaimed. */
function watchPolicies(context: StoreContext): void {
  let cancel: (() => void) | undefined;
  const crowdedKinds = () =>
    context.leaderships.epochOf(0) === undefined
      ? []
      : POLICY_KINDS.filter((kind) => (context.state[kind]?.length ?? 0) >= WARNING_COUNT);
  const warn = async (kind: PolicyKind) => {
    const count = (await listPolicies(context, [kind])).filter(({ kept }) => kept).length;
    if (count < WARNING_COUNT) return;
    context.monitor.raise(
      `policies of ${kind}`,
      `${count} of at most ${MAX_POLICIES} ${kind} have a policy that cannot be reclaimed: list and drop them with the command policies`,
      1.5 * CHECK_MS,
    );
  };
  // A lapse of the lease changes no state, so the timer runs on every member.
  const schedule = () => {
    if (POLICY_KINDS.every((kind) => (context.state[kind]?.length ?? 0) < WARNING_COUNT)) return;
    cancel ??= context.clock.setTimer(CHECK_MS, () => {
      cancel = undefined;
      schedule();
      for (const kind of crowdedKinds()) {
        warn(kind).catch((error) => context.tolerate("counting policies", error));
      }
    });
  };
  context.watchers.subscribe(schedule, () => cancel?.());
}
