import { Buffer } from "node:buffer";
import type { Payload } from "../wire/deliveries.ts";

const MAX_COPIES = 4_096;
const MAX_BYTES = 32 * 1024 * 1024;
/** V8 hashes a much longer string by its length alone, so a map would compare it with all of that length. */
const MAX_WHOLE_LENGTH = 4_096;
const SAMPLE_LENGTH = 128;
/** Each message is compared with this many that have its key. */
const MAX_ALIKE = 16;

/**
 * Gives equal messages one payload, so that a broadcast is kept and sent once. Bytes are copied, since
 * their sender may change them.
 */
export class Copies {
  /** Whether the last call of {@link of} has made a payload. */
  wasNew: boolean = false;
  readonly #payloads = new Map<string, readonly Payload[]>();
  #last: Payload | undefined;
  #bytes = 0;

  of(data: string | Uint8Array): Payload {
    this.wasNew = false;
    if (holds(this.#last, data)) return this.#last!;
    const key = keyOf(data), known = this.#payloads.get(key)?.find((one) => holds(one, data));
    if (known !== undefined) return this.#last = known;
    this.wasNew = true;
    if (this.#payloads.size >= MAX_COPIES || this.#bytes > MAX_BYTES) this.clear();
    this.#bytes += data.length;
    this.#last = { data: typeof data === "string" ? data : new Uint8Array(data) };
    this.#payloads.set(key, [
      this.#last,
      ...this.#payloads.get(key)?.slice(0, MAX_ALIKE - 1) ?? [],
    ]);
    return this.#last;
  }

  clear(): void {
    this.#payloads.clear();
    this.#last = undefined;
    this.#bytes = 0;
  }
}

/** Long messages that differ only outside the samples have one key. */
function keyOf(data: string | Uint8Array): string {
  const { length } = data;
  const part = (start: number, end: number) =>
    typeof data === "string"
      ? data.slice(start, end)
      : Buffer.from(data.buffer, data.byteOffset, length).toString("latin1", start, end);
  if (length <= MAX_WHOLE_LENGTH) return part(0, length);
  const starts = [0, (length - SAMPLE_LENGTH) >> 1, length - SAMPLE_LENGTH];
  return `${length} ${starts.map((start) => part(start, start + SAMPLE_LENGTH))}`;
}

function holds(payload: Payload | undefined, data: string | Uint8Array): boolean {
  const own = payload?.data;
  if (typeof own !== "object" || typeof data !== "object") return own === data;
  return own.length === data.length && Buffer.compare(own, data) === 0;
}
