/**
 * The layout of a snapshot's data.
 *
 * ```txt
 * u32 length │ session table │ the state machine's chunks
 * ```
 *
 * @module
 */
import { readU32, writeU32 } from "../../kit/pure/little_endian.ts";

/** Returns the bytes that precede the state machine's chunks. */
export function snapshotHead(sessions: Uint8Array): Uint8Array {
  const head = new Uint8Array(4 + sessions.length);
  writeU32(head, 0, sessions.length);
  head.set(sessions, 4);
  return head;
}

/** Splits a snapshot into the session table and the state machine's data. */
export async function splitSnapshot(
  chunks: AsyncIterable<Uint8Array>,
): Promise<{ sessions: Uint8Array; rest: AsyncIterable<Uint8Array> }> {
  const iterator = chunks[Symbol.asyncIterator]();
  let bytes = new Uint8Array(0);
  let length = 0;
  const readAtLeast = async (needed: number) => {
    while (length < needed) {
      const { done, value } = await iterator.next();
      if (done) {
        throw new SyntaxError("Cannot restore a snapshot as it ends inside its session table");
      }
      if (length + value.length > bytes.length) {
        const grown = new Uint8Array(Math.max(2 * bytes.length, length + value.length));
        grown.set(bytes.subarray(0, length));
        bytes = grown;
      }
      bytes.set(value, length);
      length += value.length;
    }
  };
  await readAtLeast(4);
  const end = 4 + readU32(bytes, 0);
  await readAtLeast(end);
  const sessions = bytes.slice(4, end);
  const first = bytes.subarray(end, length);
  return {
    sessions,
    rest: {
      async *[Symbol.asyncIterator]() {
        try {
          if (first.length > 0) yield first;
          for (;;) {
            const { done, value } = await iterator.next();
            if (done) return;
            yield value;
          }
        } finally {
          await iterator.return?.();
        }
      },
    },
  };
}
