import type { ConfigureStore, Declared, Ordered } from "../../coordination/core/commands.ts";
import {
  committedVersion,
  isRestoration,
  OLDEST_DECLARATION,
} from "../../coordination/core/reducer/policies.ts";
import { configured } from "../../coordination/core/reducer/stores.ts";
import { NO_STATE, policyNamed } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { detached } from "../../../kit/context.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { storeNamespace } from "../core/keys.ts";
import { operation, type Page } from "../core/operation.ts";
import { reclaimerOf } from "../policies/reclaimer.ts";
import {
  Declarations,
  type DeclaredPolicy,
  noRoomForPolicy,
  STORE_POLICIES,
  withEarlierLimits,
} from "./declarations.ts";
import type { StoreContext } from "./member.ts";
import { pages } from "./scans.ts";
import type { ComponentKey } from "../../coordination/components.ts";

/** The last unfinished commit of each store's policy. */
const STORE_COMMITS: ComponentKey<Map<string, Promise<unknown>>> = { name: "store commits" };

/** Who declares a policy. */
export interface PolicyOrigin extends Declared, Ordered {
  /** Whether the client has sent no other request about this store's policy, which could still be on its way. */
  readonly isFirst?: boolean;
}

const RETRY_MS = 250;

/** The member's one instance. */
export function storePoliciesOf(context: StoreContext): Declarations<DeclaredPolicy> {
  return context.components.get(STORE_POLICIES, () =>
    new Declarations({
      commit: ({ name, policy, version }) =>
        detached(() => commitPolicy(context, name, policy, { declaredVersion: version })),
      merge: withEarlierLimits,
    }));
}

/**
 * Commits a policy after the store's earlier ones.
 *
 * @returns The version of the declaration.
 * @throws {ClusterError} `tooLarge`, `noLeader`, `restoring`
 */
export async function commitPolicy(
  context: StoreContext,
  name: string,
  { evict, maxBytes, persist }: DeclaredPolicy,
  { declaredVersion, order, isFirst }: PolicyOrigin = {},
): Promise<number> {
  const keepsLimits = evict === undefined && maxBytes === undefined;
  const setsPersist = persist !== undefined && context.data.database !== undefined;
  if (keepsLimits && !setsPersist) return 0;
  const isLimited = maxBytes !== undefined && maxBytes <= Number.MAX_SAFE_INTEGER;
  const command: ConfigureStore = {
    type: "configureStore",
    name,
    evict: evict === "lru",
    ...(keepsLimits && { keepsLimits }),
    ...(setsPersist && { persist }),
    ...(isLimited && { maxBytes: Math.floor(maxBytes) }),
    ...(declaredVersion !== undefined && { declaredVersion }),
    ...(order && { order }),
  };
  const commits = context.components.get(STORE_COMMITS, () => new Map());
  const commit = async (previous: Promise<unknown> | undefined) => {
    await previous?.catch(() => {});
    await context.until((state) => state !== NO_STATE, "configure a store");
    const version = await propose(context, command, order === undefined || isFirst === true);
    const isDefault = !command.evict && !isLimited && !setsPersist;
    // The default policy is in force without a record.
    if (version === undefined && isDefault) return 0;
    if (version === undefined) throw noRoomForPolicy();
    return committedVersion(context.state, policyNamed(context.state, "stores", name), {
      declaredVersion,
      isDefault,
      version: keepsLimits ? OLDEST_DECLARATION : version,
    });
  };
  const done = commit(commits.get(name));
  commits.set(name, done);
  return await done.finally(() => {
    if (commits.get(name) === done) commits.delete(name);
  });
}

/**
 * Resolves to the version of a state that has the policy, or `undefined` if there is no room.
 *
 * @param maySkip Whether no earlier request can be on its way, which only a commit would make late.
 */
async function propose(
  context: StoreContext,
  command: ConfigureStore,
  maySkip: boolean,
): Promise<number | undefined> {
  const { state } = context;
  const before = policyNamed(state, "stores", command.name);
  if (configured(state, command) === before && (maySkip || isRestoration(command))) {
    return Math.max(state.version, command.declaredVersion ?? 0);
  }
  const mayBeNewCache = before === undefined && command.evict && command.persist === undefined;
  if (mayBeNewCache && state.persistence !== undefined && await hasEntries(context, command.name)) {
    command = { ...command, hasEntries: true };
  }
  return await reclaimerOf(context, "stores").propose(command);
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
