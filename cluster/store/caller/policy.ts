import type { ConfigureStore } from "../../coordination/core/commands.ts";
import { type Feature, hasFeature } from "../../coordination/core/features.ts";
import { configured } from "../../coordination/core/reducer/stores.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { storeNamespace } from "../core/keys.ts";
import { operation, type Page } from "../core/operation.ts";
import { type StorePolicyOptions, warnOnce } from "./arguments.ts";
import type { StoreContext } from "./member.ts";
import { pages } from "./scans.ts";
import type { ComponentKey } from "../../coordination/components.ts";

const STORE_POLICIES: ComponentKey<Map<string, { text: string; done: Promise<void> }>> = {
  name: "store policies",
};

/** How a store limits its memory and whether it is persisted, in the whole cluster. */
type Policy = Omit<ConfigureStore, "type" | "hasEntries">;

/** A policy as the user has given it. */
export type DeclaredPolicy = {
  readonly [Name in keyof StorePolicyOptions]?: StorePolicyOptions[Name] | undefined;
};

/** What a client adds to its declaration. */
export interface RelayedPolicy {
  readonly order: RequestOrder;
  /** Whether the client has sent no other request about this store's policy, which could still be on its way. */
  readonly isFirst: boolean;
}

const RETRY_MS = 250;

/**
 * Commits a policy as soon as the protocol level allows. A process proposes each policy once, so
 * that members with different code do not overwrite each other with every request. It never rejects.
 */
export function declarePolicy(
  context: StoreContext,
  name: string,
  { evict, maxBytes, persist }: DeclaredPolicy,
  relayed?: RelayedPolicy,
): Promise<void> | undefined {
  const keepsLimits = evict === undefined && maxBytes === undefined;
  const setsPersist = persist !== undefined && context.data.database !== undefined;
  if (keepsLimits && !setsPersist) return;
  const isLimited = maxBytes !== undefined && maxBytes <= Number.MAX_SAFE_INTEGER;
  const policy: Policy = {
    name,
    evict: evict === "lru",
    ...(keepsLimits && { keepsLimits }),
    ...(setsPersist && { persist }),
    ...(isLimited && { maxBytes: Math.floor(maxBytes) }),
  };
  const declared = context.components.get(STORE_POLICIES, () => new Map());
  const text = JSON.stringify(policy);
  const previous = declared.get(name);
  if (previous?.text === text) return previous.done;
  const release = holdWrites(context, storeNamespace(name));
  const commit = async () => {
    await previous?.done;
    const features: readonly Feature[] = policy.persist === undefined
      ? ["memoryBudget"]
      : policy.keepsLimits
      ? ["databasePersistence"]
      : ["memoryBudget", "databasePersistence"];
    for (const feature of features) {
      await context.until((state) => hasFeature(state, feature), "configure a store");
      if (await propose(context, { type: "configureStore", ...policy }, relayed)) continue;
      declared.delete(name);
      return warnOnce(
        context,
        "a store's evict and maxBytes are ignored, as 1,024 stores have a policy: use key prefixes in fewer stores",
      );
    }
  };
  const done = commit().catch(() => {}).then(release); // the member has closed
  // A client's request may be late, and then its policy is not in force.
  declared.set(name, { text: relayed ? "" : text, done });
  return done;
}

/** Makes the next declaration count even if it repeats the last, which another member may have replaced since. */
export function forgetPolicy(context: StoreContext, name: string): void {
  const previous = context.components.get(STORE_POLICIES, () => new Map()).get(name);
  if (previous !== undefined) previous.text = "";
}

async function propose(
  context: StoreContext,
  command: ConfigureStore,
  relayed: RelayedPolicy | undefined,
): Promise<boolean> {
  const { state } = context;
  const before = state.stores?.find(({ name }) => name === command.name);
  // Only a commit makes the client's earlier requests late.
  if (configured(state, command) === before && relayed?.isFirst !== false) return true;
  if (relayed !== undefined) command = { ...command, order: relayed.order };
  const mayBeNewCache = before === undefined && command.evict && command.persist === undefined;
  if (mayBeNewCache && state.persistence !== undefined && await hasEntries(context, command.name)) {
    command = { ...command, hasEntries: true };
  }
  return (await context.propose(command)).done;
}

/** A store with the default policy has no record, so only its entries show that it exists. */
async function hasEntries(context: StoreContext, name: string): Promise<boolean> {
  const fetch = (partition: number, cursor: number) =>
    context.requests.run(
      partition,
      operation("scan", storeNamespace(name), null, cursor),
      {},
      (page) => page as Page,
    );
  for (;; await pause(context.clock, RETRY_MS)) {
    try {
      for await (const page of pages(context, fetch)) {
        if (page.entries.length > 0) return true;
      }
      return false;
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
    }
  }
}

/** With a database, a store's writes wait until the returned function is called. */
function holdWrites({ data }: StoreContext, namespace: string): () => void {
  const pending = data.database?.pendingPolicies;
  pending?.set(namespace, (pending.get(namespace) ?? 0) + 1);
  return () => {
    if (pending?.get(namespace) === 1) pending.delete(namespace);
    else pending?.set(namespace, pending.get(namespace)! - 1);
  };
}
