/** Bounds a table after one insertion: removes its oldest entry if it exceeds `maxSize`. */
export function trimOldest<Key>(table: Set<Key> | Map<Key, unknown>, maxSize: number): void {
  if (table.size > maxSize) table.delete(table.keys().next().value!);
}
