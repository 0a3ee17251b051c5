import type { ConfigureStore } from "../../coordination/core/commands.ts";
import { type Feature, hasFeature } from "../../coordination/core/features.ts";
import { configured } from "../../coordination/core/reducer/stores.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { storeNamespace } from "../core/keys.ts";
import { operation, type Page } from "../core/operation.ts";
import { warnOnce } from "./arguments.ts";
import { Declarations, type DeclaredPolicy, STORE_POLICIES } from "./declarations.ts";
import type { StoreContext } from "./member.ts";
import { pages } from "./scans.ts";
import type { ComponentKey } from "../../coordination/components.ts";

/** The last unfinished commit of each store's policy. */
const STORE_COMMITS: ComponentKey<Map<string, Promise<unknown>>> = { name: "store commits" };

/** What a client adds to its declaration. */
export interface RelayedPolicy {
  readonly order: RequestOrder;
  /** Whether the client has sent no other request about this store's policy, which could still be on its way. */
  readonly isFirst: boolean;
}

const RETRY_MS = 250;

/** The member's one instance. */
export function storePoliciesOf(context: StoreContext): Declarations<DeclaredPolicy> {
  return context.components.get(STORE_POLICIES, () =>
    new Declarations({
      commit: ({ name, policy }) => commitPolicy(context, name, policy),
      // The data plane holds the writes that a database would store under the wrong policy.
      holdsCalls: () => false,
    }));
}

/** Commits a policy after the store's earlier ones, as soon as the protocol level allows. */
export async function commitPolicy(
  context: StoreContext,
  name: string,
  { evict, maxBytes, persist }: DeclaredPolicy,
  relayed?: RelayedPolicy,
): Promise<void> {
  const keepsLimits = evict === undefined && maxBytes === undefined;
  const setsPersist = persist !== undefined && context.data.database !== undefined;
  if (keepsLimits && !setsPersist) return;
  const isLimited = maxBytes !== undefined && maxBytes <= Number.MAX_SAFE_INTEGER;
  const command: ConfigureStore = {
    type: "configureStore",
    name,
    evict: evict === "lru",
    ...(keepsLimits && { keepsLimits }),
    ...(setsPersist && { persist }),
    ...(isLimited && { maxBytes: Math.floor(maxBytes) }),
  };
  const commits = context.components.get(STORE_COMMITS, () => new Map());
  const commit = async (previous: Promise<unknown> | undefined) => {
    await previous?.catch(() => {});
    const features: readonly Feature[] = !setsPersist
      ? ["memoryBudget"]
      : keepsLimits
      ? ["databasePersistence"]
      : ["memoryBudget", "databasePersistence"];
    for (const feature of features) {
      await context.until((state) => hasFeature(state, feature), "configure a store");
      if (await propose(context, command, relayed)) continue;
      return warnOnce(
        context,
        "a store's evict and maxBytes are ignored, as 1,024 stores have a policy: use key prefixes in fewer stores",
      );
    }
  };
  const release = holdWrites(context, storeNamespace(name));
  const done = commit(commits.get(name));
  commits.set(name, done);
  return await done.finally(() => {
    if (commits.get(name) === done) commits.delete(name);
    release();
  });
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
