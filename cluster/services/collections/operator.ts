/**
 * Lets an operator read and delete lists and sets. It bypasses the handles, and so decodes no item.
 *
 * @module
 */
import type { CommandContext, Selection } from "../../member/service.ts";
import { checkKey } from "../../store/caller/arguments.ts";
import { clearEntries, listEntries } from "../../store/caller/prefix_calls.ts";
import { storeNameOf, storeNamespace } from "../../store/core/keys.ts";
import { assertAvailable, COLLECTION_CALLS } from "./calls.ts";
import { type Command, encodeCommand, FAILURES, linesOf, type Row } from "./core/commands.ts";
import { headerKeyOf } from "./core/records.ts";

const PAGE_ITEMS = 1_000;

/** The collections of one name. */
interface Named {
  readonly target: "lists" | "sets";
  readonly name: string;
}

/** Lists their keys, in pages. */
export interface ListCollections extends Named {
  readonly type: "collectionKeys";
  readonly prefix: string;
}

/** Reads one collection. The results are {@link ItemsPage}s, and there is none if it does not exist. */
export interface ReadCollection extends Named {
  readonly type: "collectionItems";
  readonly key: string;
}

/** Items in their order: a list's encoded values, or a set's rows. */
export interface ItemsPage {
  readonly items: readonly (string | Row)[];
  readonly expiresAtMs: number | undefined;
}

export async function* listCollections(
  request: ListCollections,
  { runtime, signal }: CommandContext,
): AsyncGenerator<readonly string[]> {
  assertAvailable(runtime);
  const start = headerKeyOf(storeNamespace(storeOf(request)), "");
  for await (const entries of listEntries(runtime, start + request.prefix, signal)) {
    if (entries.length > 0) yield entries.map(([key]) => key.slice(start.length));
  }
}

export async function* readCollection(
  request: ReadCollection,
  context: CommandContext,
): AsyncGenerator<ItemsPage> {
  const run = (command: Command) => runCommand(request, request.key, command, context);
  // A leader of the release before knows no such query.
  const expiresAtMs = Number(await run({ type: "expiresAt" })) || Infinity;
  const isList = request.target === "lists";
  for (let start = 0, limit = PAGE_ITEMS, after: Row | undefined;;) {
    const result = await run(
      isList ? { type: "slice", start, limit } : { type: "range", after, limit },
    );
    if (result === FAILURES.tooLarge && limit > 1) {
      limit >>= 1;
      continue;
    }
    if (result[0] === "!") throw new Error("The leader of the key cannot read it: see its log");
    const rows: readonly Row[] = isList || result === "" ? [] : JSON.parse(result);
    const items = isList && result !== "" ? linesOf(result) : rows;
    if (items.length === 0) return;
    yield { items, expiresAtMs: expiresAtMs < Infinity ? expiresAtMs : undefined };
    [start, after] = [start + limit, rows.at(-1)];
  }
}

/** Only the headers are deleted, so that no collection is ever seen in part. Leaders sweep the items. */
export async function clearCollections(
  named: Named,
  selection: Selection,
  context: CommandContext,
): Promise<number> {
  if ("key" in selection) {
    const size = await runCommand(named, selection.key, { type: "delete" }, context);
    return Number(Number(size) > 0);
  }
  assertAvailable(context.runtime);
  const prefix = headerKeyOf(storeNamespace(storeOf(named)), selection.prefix);
  return await clearEntries(context.runtime, prefix, context.signal);
}

function runCommand(
  named: Named,
  key: string,
  command: Command,
  { runtime, signal }: CommandContext,
): Promise<string> {
  checkKey(key);
  const store = storeOf(named);
  return runtime.connect(COLLECTION_CALLS).run(
    store,
    runtime.host.partition(key),
    headerKeyOf(storeNamespace(store), key),
    command.type,
    encodeCommand(command),
    { signal },
  );
}

/** A NUL in the name would reach into the keys of another name. */
function storeOf({ target, name }: Named): string {
  checkKey(name);
  if (name.includes("\0")) throw new TypeError(`The name of ${target} must not contain NUL`);
  return storeNameOf(target === "lists" ? "lists" : "sets", name);
}
