/**
 * `get`, `keys` and `objects`.
 *
 * @module
 */
import { inspect } from "node:util";
import type { EncodedEntry } from "../../cluster/member/operator/protocol.ts";
import type { Row } from "../../cluster/services/collections/core/commands.ts";
import type { ItemsPage, ReadCollection } from "../../cluster/services/collections/operator.ts";
import type { ObjectListing } from "../../cluster/services/objects/inventory.ts";
import { MAX_LISTED } from "../../dashboard/core/inventory.ts";
import { shown } from "../../kit/pure/words.ts";
import { decodeValue } from "../../cluster/store/values.ts";
import { Failure, type Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { flushed, note, print, printable, printJson, table } from "../terminal.ts";
import { noteMissing } from "./inventory.ts";
import { keysRequest, typeOfName } from "./keyed_types.ts";

/** `get STORE KEY`. */
export async function get(invocation: Invocation): Promise<Outcome> {
  const [, store = "", key = ""] = invocation.words;
  const type = await typeOfName(invocation, store, { key });
  if (type !== "store") return await printItems(invocation, { target: type, name: store, key });
  const operator = await Operator.of(invocation);
  const entry = await operator.result<EncodedEntry | undefined>({ type: "get", store, key });
  if (entry === undefined) {
    throw new Failure("failed", `the store ${shown(store)} has no key ${shown(key)}`);
  }
  const { text, expiresAtMs } = entry;
  if (invocation.has("json")) {
    printJson({ store, key, value: JSON.parse(text), expiresAtMs: expiresAtMs ?? null });
    return "done";
  }
  print(linesOfValue(text, 2));
  noteExpiry(expiresAtMs);
  return "done";
}

/** One item a line: a list's from the oldest on, and a set's from the lowest score on. */
async function printItems(
  invocation: Invocation,
  which: Omit<ReadCollection, "type">,
): Promise<Outcome> {
  const operator = await Operator.of(invocation, Infinity), isJson = invocation.has("json");
  const linesOf = (item: string | Row) =>
    typeof item === "string"
      ? isJson ? printable(`{"item":${item}}`) : linesOfValue(item, 0)
      : printable(
        isJson ? JSON.stringify({ item: item[0], score: item[1] }) : `${item[1]} ${item[0]}`,
      );
  let left = limitOf(invocation), last: ItemsPage | undefined;
  for await (last of operator.results<ItemsPage>({ type: "collectionItems", ...which })) {
    print(last.items.slice(0, left).flatMap(linesOf));
    if ((left -= last.items.length) <= 0) break;
    await flushed();
  }
  if (last === undefined) {
    const { target, name, key } = which;
    throw new Failure("failed", `the ${target} ${shown(name)} have no key ${shown(key)}`);
  }
  noteExpiry(last.expiresAtMs);
  return "done";
}

/** @param indent 0 gives one line. */
function linesOfValue(text: string, indent: number): readonly string[] {
  // Both escape the line breaks within strings.
  const lines = text.includes('"$bytes":')
    ? inspect(decodeValue(text), {
      depth: Infinity,
      maxArrayLength: Infinity,
      maxStringLength: Infinity,
      ...(indent === 0 && { breakLength: Infinity, compact: true }),
    })
    : JSON.stringify(JSON.parse(text), undefined, indent);
  return lines.split("\n").map(printable);
}

function noteExpiry(expiresAtMs: number | undefined): void {
  if (expiresAtMs === undefined) return;
  note([`Expires at ${new Date(Math.min(expiresAtMs, 8.64e15)).toISOString()}.`]);
}

function limitOf(invocation: Invocation): number {
  return invocation.integer("limit", 1, Number.MAX_SAFE_INTEGER) ?? Infinity;
}

/** `keys STORE`: in no order, as they arrive. */
export async function keys(invocation: Invocation): Promise<Outcome> {
  const prefix = invocation.text("prefix") ?? "", name = invocation.argument;
  let left = limitOf(invocation);
  const target = await typeOfName(invocation, name, { prefix });
  const operator = await Operator.of(invocation, Infinity);
  const lineOf = (key: string) => printable(invocation.has("json") ? JSON.stringify({ key }) : key);
  for await (const page of operator.results<string[]>(keysRequest(target, name, prefix))) {
    print(page.slice(0, left).map(lineOf));
    if ((left -= page.length) <= 0) break;
    await flushed();
  }
  return "done";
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
  } else {
    print([
      printable(
        `No such objects of the kind ${kind} are live or stored. The command stores lists the kinds.`,
      ),
    ]);
  }
  if (listing.isTruncated) note([`These are the first ${limit}: select others with --prefix.`]);
  return noteMissing(listing.missing);
}
