/**
 * Asks all live members what they keep.
 *
 * @module
 */
import { MAX_POLICIES } from "../../../coordination/core/reducer/policies.ts";
import { nameOf, type State } from "../../../coordination/core/state.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import { type Inventory, type InventoryQuery } from "../../../../dashboard/core/inventory.ts";
import { isInventory, mergeInventories } from "../../../../dashboard/core/inventory_merge.ts";
import type { Method } from "../../../../transport/rpc/method.ts";
import { INVENTORY } from "./local.ts";
import { within } from "../../../../kit/scheduling/clock_waits.ts";

/** How long a command waits for the members. */
const COMMAND_TIMEOUT_MS = 5_000;
/** A sample is complete once every member has taken it. */
const SAMPLE_DELAY_MS = 500;

/** @param timeoutMs Given by the dashboard, whose small requests must not wait behind a snapshot transfer. */
export async function gatherInventory(
  context: MemberContext,
  query: InventoryQuery,
  timeoutMs?: number,
): Promise<Inventory> {
  const method = timeoutMs === undefined ? INVENTORY : { ...INVENTORY, lane: "control" as const };
  const untilMs = context.wallMs() - SAMPLE_DELAY_MS;
  const own = await context.rpc.handle(INVENTORY.name, query) as Inventory;
  const { responses, missing } = await askOthers(context, method, query, isInventory, timeoutMs);
  const merged = mergeInventories([own, ...responses], query.limit);
  const { stores = [], queues = [] } = context.state;
  const policies = { stores: stores.length, queues: queues.length, limit: MAX_POLICIES };
  const uncounted = uncountedPartitions(context.state, [own, ...responses]);
  return {
    ...merged,
    traffic: merged.traffic.filter(({ atMs }) => atMs <= untilMs),
    policies,
    missing,
    ...uncounted > 0 && { uncounted },
  };
}

/** During a handoff neither leader may count a partition, or both. */
function uncountedPartitions({ partitions }: State, parts: readonly Inventory[]): number {
  const ledBy = (name: string | undefined) =>
    partitions.flatMap(({ leader }, id) => leader && nameOf(leader.member) === name ? id : []);
  const reports = Map.groupBy(
    parts.flatMap(({ counted, memory }) => counted ?? ledBy(memory[0]?.member)),
    (id) => id,
  );
  return partitions.filter(({ storeGeneration }, id) =>
    storeGeneration !== undefined && reports.get(id)?.length !== 1
  ).length;
}

/** Sends a request to all other live members, and names those whose share is missing. */
export async function askOthers<Req, Res>(
  context: MemberContext,
  method: Method<Req, unknown>,
  request: Req,
  isValid: (response: unknown) => response is Res,
  timeoutMs = COMMAND_TIMEOUT_MS,
): Promise<{ readonly responses: readonly Res[]; readonly missing: readonly string[] }> {
  const { state, local, rpc } = context;
  const others = state.members.filter(({ id, session }) => session && id !== local.member);
  const responses = await Promise.all(
    others.map(({ addr }) =>
      within(context.clock, timeoutMs, rpc.request(addr, method, request)).catch(() => null)
    ),
  );
  const valid = responses.map((response) => isValid(response) ? response : undefined);
  const live = new Set(state.members.flatMap(({ id, session }) => session ? id : []));
  // Nobody may report a partition that has no leader, or whose new leader cannot commit.
  const down = state.partitions.flatMap(({ inSync, leader, minInSync = 1 }) => {
    const absent = inSync.filter(({ member }) => !live.has(member));
    const isServed = leader !== undefined && inSync.length - absent.length >= minInSync;
    return isServed ? [] : absent.map(({ member }) => nameOf(member));
  });
  const silent = others.flatMap(({ name }, index) => valid[index] === undefined ? name : []);
  return {
    responses: valid.filter((response) => response !== undefined),
    missing: [...new Set([...silent, ...down])],
  };
}
