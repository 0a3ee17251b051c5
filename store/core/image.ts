/**
 * All of a copy, read little by little while it changes. The changes since the beginning, applied on top, make it exact.
 *
 * @module
 */
import type { Piece, WriterMemory } from "./change.ts";
import type { Copy } from "./copy.ts";
import { bytesOfEntry } from "./entries.ts";
import { type CopyStep, packChange } from "./steps.ts";

/** Entries and writers in portions of nearly `bytes()` each. */
export function* portionsOf(
  copy: Copy,
  bytes: () => number,
): Generator<Pick<Piece, "entries" | "writers" | "isLast">> {
  let entries: [string, string, number][] = [];
  let writers: [string, WriterMemory][] = [];
  let room = bytes();
  const take = (isLast: boolean) => {
    const portion = { entries, writers, isLast };
    [entries, writers, room] = [[], [], bytes()];
    return portion;
  };
  for (const key of copy.keys()) {
    const entry = copy.entries.get(key);
    if (entry === undefined) continue;
    entries.push([key, entry.text, entry.position]);
    room -= bytesOfEntry(key, entry.text);
    if (room <= 0) yield take(false);
  }
  for (const [writer, memory] of [...copy.writers]) {
    for (const done of memory.done) {
      writers.push([writer, { ...memory, done: [done] }]);
      room -= bytesOfEntry(writer, done[1] ?? "");
      if (room <= 0) yield take(false);
    }
  }
  yield take(true);
}

/** Steps that make a copy as it is at this call, but for its entries, which are read when they are asked for. */
export function imageOf(copy: Copy, portionBytes: number): Iterable<CopyStep> {
  const head: CopyStep[] = [
    ["begin", copy.markAt(copy.done), copy.timeMs, copy.attempt],
    ["reign", copy.reign],
    ...copy.log.after(copy.done, Infinity)!.map((one) => ["change", packChange(one)] as const),
    ...copy.whole ? [["whole"] as const] : [],
  ];
  return (function* () {
    yield* head;
    for (const { entries, writers } of portionsOf(copy, () => portionBytes)) {
      yield ["entries", entries, writers] as const;
    }
  })();
}
