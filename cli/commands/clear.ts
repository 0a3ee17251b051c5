/**
 * `clear`: shows the data under a name, asks for confirmation, and deletes it.
 *
 * @module
 */
import type { Selection } from "../../cluster/member/service.ts";
import { CLEAR_TARGETS, type ClearTarget, KEYED_TYPES } from "../requests.ts";
import type { Inventory } from "../../dashboard/core/inventory.ts";
import { contentsOfKind } from "../../dashboard/core/inventory_words.ts";
import { counted, size } from "../../dashboard/core/words.ts";
import { shown } from "../../kit/pure/words.ts";
import { confirm } from "../confirm.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { note, print, printable, printJson } from "../terminal.ts";
import { inventoryOf, noteMissing } from "./inventory.ts";
import { hasUnlistedKeys } from "./keyed_types.ts";

/** `clear store|lists|sets|queue|bullmq|kind NAME`. */
export async function clear(invocation: Invocation): Promise<Outcome> {
  const [, word, name = ""] = invocation.words;
  const target = CLEAR_TARGETS.find((one) => one === word);
  if (target === undefined) {
    throw new Failure(
      "usage",
      `the type must be store, lists, sets, queue, bullmq or kind, not ${shown(word)}`,
    );
  }
  const selection = selectionOf(invocation, target);
  const operator = await Operator.of(invocation, Infinity);
  const subject = `${target === "bullmq" ? "BullMQ queue" : target} ${shown(name)}`;
  const isPlural = target === "lists" || target === "sets";
  const inventory = await inventoryOf(invocation, name);
  noteMissing(inventory.missing);
  const keyed = KEYED_TYPES.find((type) => type === target);
  const contents = contentsOf(inventory, target, name) ??
    (keyed && await hasUnlistedKeys(invocation, inventory, keyed, name, { prefix: "" })
      ? "data of unknown size"
      : undefined);
  if (contents === undefined) {
    throw new Failure(
      "failed",
      `there ${
        isPlural ? "are" : "is"
      } no ${subject}: the commands stores and queues list the names`,
    );
  }
  note([
    printable(`In ${operator.subject}, the ${subject} ${isPlural ? "have" : "has"} ${contents}.`),
  ]);
  if (selection !== undefined) {
    const which = "key" in selection
      ? `the key ${shown(selection.key)}`
      : `the keys that begin with ${shown(selection.prefix)}`;
    await confirm(invocation, printable(`Delete ${which} permanently?`));
    const keys = await operator.result<number>({ type: "clearKeys", target, name, ...selection });
    if (invocation.has("json")) printJson({ cleared: target, name, keys });
    else print([printable(`Deleted ${counted(keys, "key")} of the ${subject}.`)]);
    return "done";
  }
  await confirm(invocation, `Delete ${isPlural ? "their" : "its"} data permanently?`);
  await operator.result({ type: "clear", target, name });
  if (invocation.has("json")) printJson({ cleared: target, name });
  else print([printable(`Cleared the ${subject}.`)]);
  return "done";
}

/** A key is an option, since an argument from an unset variable would vanish and select everything. */
function selectionOf(invocation: Invocation, target: ClearTarget): Selection | undefined {
  const [keys, prefixes] = [invocation.all("only"), invocation.all("prefix")];
  if (keys.length + prefixes.length === 0) return undefined;
  if (!KEYED_TYPES.some((type) => type === target)) {
    throw new Failure("usage", "--only and --prefix need the type store, lists or sets");
  }
  if (keys.length + prefixes.length > 1) {
    throw new Failure("usage", "clear takes one --only or one --prefix");
  }
  if (prefixes[0]?.endsWith("*")) {
    throw new Failure("usage", "--prefix ends in *, which is no wildcard: omit it");
  }
  return keys.length > 0 ? { key: keys[0]! } : { prefix: prefixes[0]! };
}

function contentsOf(inventory: Inventory, target: ClearTarget, name: string): string | undefined {
  const isNamed = (row: { readonly name: string }) => row.name === name;
  switch (target) {
    case "store": {
      const store = inventory.stores.find(isNamed);
      return store && `${counted(store.entries, "entry", "entries")} (${size(store.bytes)})`;
    }
    case "lists":
    case "sets": {
      const row = inventory[target]?.find(isNamed);
      return row && `${size(row.bytes)} of data`;
    }
    case "kind": {
      const kind = inventory.kinds.find(isNamed);
      return kind && contentsOfKind(kind);
    }
    case "queue": {
      const queue = inventory.queues.find(isNamed);
      if (queue === undefined) return undefined;
      const { waiting, delayed, failed, active, workers, memoryBytes } = queue;
      const kept = active > 0 ? `, besides ${counted(active, "active task")} that will stay` : "";
      const tasks = counted(waiting + delayed + failed, "task") + kept;
      const results = `Any kept results are deleted too; with them it holds ${size(memoryBytes)}`;
      return `${counted(workers, "worker")} and ${tasks}. ${results}`;
    }
    case "bullmq": {
      const queue = inventory.bullmqQueues.find(isNamed);
      if (queue === undefined) return undefined;
      const jobs = Object.values(queue.counts).reduce((sum, count) => sum + count);
      return `${counted(queue.workers, "worker")} and ${counted(jobs, "job")}`;
    }
  }
}
