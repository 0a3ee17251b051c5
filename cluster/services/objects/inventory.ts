/**
 * Finds the objects of a kind on one member.
 *
 * @module
 */
import type { KindStatus } from "../../../dashboard/core/inventory.ts";
import { compareNames } from "../../../kit/pure/names.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { kindPrefixesOf } from "../../store/core/keys.ts";
import type { Returned } from "../../coordination/engine.ts";
import type { ComponentKey } from "../../coordination/components.ts";

/** The member's {@link LiveObjects}. */
export const OBJECTS_SERVICE: ComponentKey<LiveObjects> = { name: "live objects" };

/** What `cluster/services/objects/` tells of its activations. */
export interface LiveObjects {
  kinds(): Returned<readonly KindStatus[]>;
  of(kind: string): Returned<readonly Pick<ObjectStatus, "key" | "events" | "sockets">[]>;
  /** Drops the timers of an undeclared kind. */
  forgetAlarms(kind: string): Returned<void>;
}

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

/** The first objects by key. */
export function firstObjects(objects: ObjectStatus[], limit: number): ObjectStatus[] {
  return objects.sort((a, b) => compareNames(a.key, b.key)).slice(0, limit);
}

/** The first of those that this member owns. It yields after each partition, so that the member keeps its lease. */
export async function ownedObjects(
  { data, state, defer }: StoreContext,
  member: string,
  live: LiveObjects | undefined,
  { kind, prefix, limit }: ObjectsQuery,
): Promise<readonly ObjectStatus[]> {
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
      if (!group.startsWith(start)) continue;
      const { 2: key } = JSON.parse(group.slice(1, -1));
      add(key, size);
    }
    await new Promise<void>((resolve) => defer(resolve));
  }
  for (const key of active.keys()) add(key, 0);
  return firstObjects(found, limit);
}
