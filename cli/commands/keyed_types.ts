/**
 * Finds out whether a name is that of a store, of lists or of sets.
 *
 * @module
 */
import type { Selection } from "../../cluster/member/service.ts";
import type { Inventory } from "../../dashboard/core/inventory.ts";
import { shown } from "../../kit/pure/words.ts";
import { Failure } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Operator, Refusal } from "../member_connection.ts";
import { type CommandRequest, KEYED_TYPES, type KeyedType } from "../requests.ts";
import { detailedInventory, noteMissing } from "./inventory.ts";

/** The request that lists keys. */
export function keysRequest(target: KeyedType, name: string, prefix: string): CommandRequest {
  return target === "store"
    ? { type: "keys", store: name, prefix }
    : { type: "collectionKeys", target, name, prefix };
}

/** What `--type` says, or else the only type that has data under a name. A name without data is a store's. */
export async function typeOfName(
  invocation: Invocation,
  name: string,
  selection: Selection,
): Promise<KeyedType> {
  const word = invocation.text("type"), given = KEYED_TYPES.find((type) => type === word);
  if (given !== undefined) return given;
  if (word !== undefined) {
    throw new Failure("usage", `--type must be store, lists or sets, not ${shown(word)}`);
  }
  const inventory = await detailedInventory(invocation, name);
  const haveData = await Promise.all(
    KEYED_TYPES.map(async (type) =>
      inventory[fieldOf(type)]?.some((row) => row.name === name && row.bytes > 0) ||
      await hasUnlistedKeys(invocation, inventory, type, name, selection)
    ),
  );
  const found = KEYED_TYPES.filter((_, index) => haveData[index]);
  if (found.length === 0) noteMissing(inventory.missing);
  if (found.length <= 1) return found[0] ?? "store";
  const options = found.map((type) => `--type ${type}`).join(" or ");
  throw new Failure("usage", `several types of data have the name ${shown(name)}: add ${options}`);
}

/**
 * Whether selected keys exist although an inventory lacks their name. It does so during a failover
 * or handoff, which a read waits for, and if larger names have crowded it out.
 */
export async function hasUnlistedKeys(
  invocation: Invocation,
  { missing, uncounted, truncated }: Inventory,
  target: KeyedType,
  name: string,
  selection: Selection,
): Promise<boolean> {
  if (missing.length === 0 && !uncounted && !truncated.includes(fieldOf(target))) return false;
  // A read of one key needs only its partition.
  const request: CommandRequest = "prefix" in selection
    ? keysRequest(target, name, selection.prefix)
    : target === "store"
    ? { type: "get", store: name, key: selection.key }
    : { type: "collectionItems", target, name, key: selection.key };
  try {
    for await (const _ of (await Operator.of(invocation)).results(request)) return true;
  } catch (error) {
    // During an upgrade, a store must stay readable through members that cannot show collections.
    const isOld = error instanceof Refusal && /: upgrade (it|this member)$/.test(error.message);
    if (!isOld) throw error;
  }
  return false;
}

function fieldOf(type: KeyedType): "stores" | "lists" | "sets" {
  return type === "store" ? "stores" : type;
}
