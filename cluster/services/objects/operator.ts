import { listed, shown } from "../../../kit/pure/words.ts";
import { gatherInventory } from "../../member/monitoring/inventory/gather.ts";
import type { CommandContext } from "../../member/service.ts";
import { clearEntries } from "../../store/caller/prefix_calls.ts";
import { kindPrefixesOf } from "../../store/core/keys.ts";
import { forgetAlarms, gatherObjects, type ObjectListing, type ObjectsQuery } from "./inventory.ts";

/** Lists the objects of a kind. The result is an `ObjectListing`. */
export interface ListObjects extends ObjectsQuery {
  readonly type: "objects";
}

export async function* listObjects(
  request: ListObjects,
  { runtime }: CommandContext,
): AsyncGenerator<ObjectListing> {
  yield await gatherObjects(runtime, request);
}

/** A declared kind is refused, as its activations would go on with their copy of the deleted data. */
export async function clearKind(kind: string, { runtime, signal }: CommandContext): Promise<void> {
  const { kinds, missing } = await gatherInventory(runtime, {
    details: false,
    prefix: kind,
    limit: 1,
  });
  const refusal = (why: string) => new Error(`Cannot clear the kind ${shown(kind)} as ${why}`);
  if (kinds.some(({ name, members }) => name === kind && members > 0)) {
    throw refusal(
      "a member declares it: deploy without it first, or let its objects call destroy()",
    );
  }
  if (missing.length > 0) {
    throw refusal(`${listed(missing, ", ")} did not respond, and may declare it: see status`);
  }
  // In this order, an interrupted command leaves no alarm whose object has lost its data.
  const { alarms, storage, appended } = kindPrefixesOf(kind);
  await clearEntries(runtime, alarms, signal);
  await forgetAlarms(runtime, kind);
  await clearEntries(runtime, storage, signal);
  await clearEntries(runtime, appended, signal);
}
