/**
 * Creates an array that V8 never pretenures.
 *
 * Once most objects of a literal have survived a collection, as under sudden load on a small heap, V8
 * allocates all later ones in the old generation. There they keep everything that they refer to alive
 * until a full collection. It does not track rest parameters or instances of classes, so what lives
 * for the length of a write is one of those.
 */
export function tuple<T extends readonly unknown[]>(...items: T): T {
  return items;
}
