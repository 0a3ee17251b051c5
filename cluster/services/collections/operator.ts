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

/** So many of the longest items fit a result. */
const PAGE_ROWS = 1_000;

type Run = (command: Command) => Promise<string>;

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
  const run = async (command: Command) => {
    const result = await runCommand(request, request.key, command, context);
    if (result[0] !== "!") return result;
    throw new Error(
      result === FAILURES.malformed
        ? "The leader of the key runs an older release: upgrade it"
        : "The leader of the key cannot read it: see its log",
    );
  };
  const atMs = Number(await run({ type: "expiresAt" })) || Infinity;
  for await (const items of request.target === "lists" ? pagesOfList(run) : pagesOfSet(run)) {
    if (items.length > 0) yield { items, expiresAtMs: atMs < Infinity ? atMs : undefined };
  }
}

/** An offset would skip items while a consumer drains the list. */
async function* pagesOfList(run: Run): AsyncGenerator<readonly string[]> {
  let cursor = "";
  do {
    const lines = linesOf(await run({ type: "page", cursor }));
    cursor = lines[0] ?? "";
    yield lines.slice(1);
  } while (cursor !== "");
}

async function* pagesOfSet(run: Run): AsyncGenerator<readonly Row[]> {
  let after: Row | undefined;
  do {
    const result = await run({ type: "range", after, limit: PAGE_ROWS });
    const rows: readonly Row[] = JSON.parse(result || "[]");
    after = rows.at(-1);
    yield rows;
  } while (after !== undefined);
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
