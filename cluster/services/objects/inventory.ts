/**
 * Reports kinds and their objects to operators.
 *
 * @module
 */
import type { InventoryQuery } from "../../../dashboard/core/inventory.ts";
import { compareNames } from "../../../kit/pure/names.ts";
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { askOthers } from "../../member/monitoring/inventory/gather.ts";
import { ledEntries, selected } from "../../member/monitoring/inventory/sizes.ts";
import type { InventoryPart, ServiceContext } from "../../member/service.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { kindPrefixesOf, OBJECTS_NAMESPACE } from "../../store/core/keys.ts";
import { nameOf } from "../../coordination/core/state.ts";
import { type LiveObjects, OBJECTS_SERVICE } from "./engine/queries.ts";
import { objectKeyOf } from "./stored_format.ts";

const OBJECTS: Method<ObjectsQuery, readonly ObjectStatus[]> = jsonMethod(
  "object keys",
  "bulk",
);
/** The request names a kind whose stored alarms an operator has deleted. */
const FORGET_ALARMS: Method<string, true> = jsonMethod("forget alarms", "bulk");

const NOTHING_STORED = { stored: 0, alarms: 0, bytes: 0 };

/** An object that is in memory or has stored data. */
export interface ObjectStatus {
  readonly key: string;
  /** Its owner. */
  readonly member: string;
  readonly isLive: boolean;
  /** Since it was activated. */
  readonly events: number;
  readonly sockets: number;
  /** The entries of its storage. */
  readonly entries: number;
}

/** Selects objects. */
export interface ObjectsQuery {
  readonly kind: string;
  /** Of keys. */
  readonly prefix: string;
  readonly limit: number;
}

/** The objects of a kind in the whole cluster. */
export interface ObjectListing {
  readonly objects: readonly ObjectStatus[];
  readonly isTruncated: boolean;
  /** The members that did not respond, or that a partition waits for. */
  readonly missing: readonly string[];
}

/** Serves the requests that {@link gatherObjects} and {@link forgetAlarms} send. */
export function serveInventory(context: ServiceContext): void {
  context.rpc.respond(OBJECTS, (query) => ownedObjects(context, liveObjectsOf(context), query));
  context.rpc.respond(FORGET_ALARMS, async (kind) => {
    await context.components.find(OBJECTS_SERVICE)?.forgetAlarms(kind);
    return true as const;
  });
}

export async function objectInventory(
  context: ServiceContext,
  query: InventoryQuery,
): Promise<InventoryPart> {
  const { data, monitor, local } = context;
  // The kinds of a blocked application must not appear as undeclared.
  const declared = await liveObjectsOf(context)?.kinds() ??
    [...new Set(monitor.reportOf(local.member)?.kinds)].map((name) => ({
      name,
      members: 1,
      live: 0,
      events: 0,
    }));
  const stored = ledEntries(context).flatMap(({ kinds }) => [...kinds.all.values()])
    .map((size) => ({ ...size, members: 0, live: 0, events: 0 }));
  return {
    kinds: selected(
      [...declared.map((kind) => ({ ...kind, ...NOTHING_STORED })), ...stored],
      query,
    ),
    memory: { objectBytes: data.replicas.usage.bytesOf(OBJECTS_NAMESPACE) },
  };
}

export async function gatherObjects(
  context: MemberContext,
  { limit, ...rest }: ObjectsQuery,
): Promise<ObjectListing> {
  const query = { ...rest, limit: limit + 1 };
  const [own, { responses, missing }] = await Promise.all([
    context.rpc.handle(OBJECTS.name, query),
    askOthers(context, OBJECTS, query, Array.isArray),
  ]);
  const all = [own, ...responses].flat() as ObjectStatus[];
  return { objects: firstObjects(all, limit), isTruncated: all.length > limit, missing };
}

/** Tells the owners that a kind's alarms are deleted. The successor of an unreachable one loads none. */
export async function forgetAlarms(context: MemberContext, kind: string): Promise<void> {
  await Promise.all([
    context.rpc.handle(FORGET_ALARMS.name, kind),
    askOthers(context, FORGET_ALARMS, kind, (response) => response === true),
  ]);
}

/** A report does not wait for a blocked application. */
function liveObjectsOf({ application, components }: ServiceContext): LiveObjects | undefined {
  return application?.blockedMs ? undefined : components.find(OBJECTS_SERVICE);
}

/** The first objects by key. */
function firstObjects(objects: ObjectStatus[], limit: number): ObjectStatus[] {
  return objects.sort((a, b) => compareNames(a.key, b.key)).slice(0, limit);
}

/** The first of those that this member owns. It yields after each partition, so that the member keeps its lease. */
async function ownedObjects(
  { data, state, defer, local }: StoreContext,
  live: LiveObjects | undefined,
  { kind, prefix, limit }: ObjectsQuery,
): Promise<readonly ObjectStatus[]> {
  const member = nameOf(local.member);
  const active = new Map((await live?.of(kind))?.map((one) => [one.key, one]));
  const start = kindPrefixesOf(kind).storage;
  let found: ObjectStatus[] = [];
  let lastKey: string | undefined;
  const add = (key: string, entries: number) => {
    const activation = active.get(key);
    active.delete(key);
    if (!key.startsWith(prefix) || (lastKey !== undefined && compareNames(key, lastKey) > 0)) {
      return;
    }
    const { events = 0, sockets = 0 } = activation ?? {};
    found.push({ key, member, isLive: activation !== undefined, events, sockets, entries });
    if (found.length >= 2 * limit) lastKey = (found = firstObjects(found, limit)).at(-1)!.key;
  };
  for (let partition = 0; partition < state.partitions.length; partition++) {
    const groups = data.leading(partition)?.replica.entries.groups;
    if (!groups?.size) continue;
    for (const [group, { size }] of groups) {
      if (group.startsWith(start)) add(objectKeyOf(group), size);
    }
    await new Promise<void>((resolve) => defer(resolve));
  }
  for (const key of active.keys()) add(key, 0);
  return firstObjects(found, limit);
}
