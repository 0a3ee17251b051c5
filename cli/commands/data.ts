/**
 * `get`, `keys` and `objects`.
 *
 * @module
 */
import { inspect } from "node:util";
import type { EncodedEntry } from "../../cluster/member/operator/protocol.ts";
import type { ObjectListing } from "../../cluster/services/objects/inventory.ts";
import { MAX_LISTED } from "../../dashboard/core/inventory.ts";
import { shown } from "../../kit/pure/words.ts";
import { decodeValue } from "../../cluster/store/values.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { flushed, note, print, printable, printJson, table } from "../terminal.ts";
import { inventoryOf, noteMissing } from "./inventory.ts";

/** `get STORE KEY`. */
export async function get(invocation: Invocation): Promise<Outcome> {
  const [, store = "", key = ""] = invocation.words;
  const operator = await Operator.of(invocation);
  const entry = await operator.result<EncodedEntry | undefined>({ type: "get", store, key });
  if (entry === undefined) {
    await assertNoCollections(invocation, store);
    throw new Failure("failed", `the store ${shown(store)} has no key ${shown(key)}`);
  }
  const { text, expiresAtMs } = entry;
  if (invocation.has("json")) {
    printJson({ store, key, value: JSON.parse(text), expiresAtMs: expiresAtMs ?? null });
    return "done";
  }
  // Both escape the line breaks within strings.
  const lines = text.includes('"$bytes":')
    ? inspect(decodeValue(text), {
      depth: Infinity,
      maxArrayLength: Infinity,
      maxStringLength: Infinity,
    })
    : JSON.stringify(JSON.parse(text), undefined, 2);
  print(lines.split("\n").map(printable));
  if (expiresAtMs !== undefined) {
    note([`Expires at ${new Date(Math.min(expiresAtMs, 8.64e15)).toISOString()}.`]);
  }
  return "done";
}

/** `keys STORE`: in no order, as they arrive. */
export async function keys(invocation: Invocation): Promise<Outcome> {
  const prefix = invocation.text("prefix") ?? "";
  let left = invocation.integer("limit", 1, Number.MAX_SAFE_INTEGER) ?? Infinity;
  const operator = await Operator.of(invocation, Infinity);
  const lineOf = (key: string) => printable(invocation.has("json") ? JSON.stringify({ key }) : key);
  let isEmpty = true;
  for await (
    const page of operator.results<string[]>({ type: "keys", store: invocation.argument, prefix })
  ) {
    isEmpty = false;
    print(page.slice(0, left).map(lineOf));
    if ((left -= page.length) <= 0) break;
    await flushed();
  }
  if (isEmpty) await assertNoCollections(invocation, invocation.argument);
  return "done";
}

/** Explains an empty result for a name that only lists or sets have. */
async function assertNoCollections(invocation: Invocation, name: string): Promise<void> {
  const inventory = await inventoryOf(invocation, name).catch(() => undefined);
  const has = (type: "stores" | "lists" | "sets") =>
    inventory?.[type]?.some((row) => row.name === name);
  const type = (["lists", "sets"] as const).find(has);
  if (type === undefined || has("stores")) return;
  throw new Failure(
    "failed",
    `${
      shown(name)
    } names ${type}, and this command reads only stores: use list() and range() of ${type}(client, name) from @ck/cluster/collections`,
  );
}

/** `objects KIND`: those that are live or have stored data. */
export async function objects(invocation: Invocation): Promise<Outcome> {
  const kind = invocation.argument;
  const prefix = invocation.text("prefix") ?? "";
  const limit = invocation.integer("limit", 1, MAX_LISTED) ?? MAX_LISTED;
  const operator = await Operator.of(invocation);
  const listing = await operator.result<ObjectListing>({ type: "objects", kind, prefix, limit });
  const rows = listing.objects.map(({ key, member, isLive, events, sockets, entries }) =>
    [key, member, isLive ? ["live", "good"] as const : "stored", events, sockets, entries] as const
  );
  if (invocation.has("json")) printJson({ kind, ...listing });
  else if (rows.length > 0) {
    print(table(["KEY", "MEMBER", "STATE", "EVENTS", "SOCKETS", "ENTRIES"], rows));
  } else {print([
      printable(
        `No such objects of the kind ${kind} are live or stored. The command stores lists the kinds.`,
      ),
    ]);}
  if (listing.isTruncated) note([`These are the first ${limit}: select others with --prefix.`]);
  return noteMissing(listing.missing);
}
