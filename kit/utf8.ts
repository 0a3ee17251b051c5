import type { Buffer } from "node:buffer";

const encoder = new TextEncoder();
const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { ignoreBOM: true });
/** Beyond this size `Buffer.toString` takes Deno two to ten times as long as a decoder. */
const MAX_SHORT_BYTES = 512;
/** Up to this length a loop copies ASCII faster than a call into Deno's runtime. */
const MAX_LOOP_LENGTH = 48;

/** Writes a string that is known to fit, and returns its bytes. On Deno `Buffer.write` takes twice as long. */
export const writeUtf8: (target: Buffer, offset: number, text: string) => number =
  "Deno" in globalThis ? encodeInto : (target, offset, text) => target.write(text, offset);

function encodeInto(target: Buffer, offset: number, text: string): number {
  if (text.length <= MAX_LOOP_LENGTH) {
    let at = 0;
    for (let code; at < text.length && (code = text.charCodeAt(at)) < 0x80; at++) {
      target[offset + at] = code;
    }
    if (at === text.length) return at;
  }
  const { buffer, byteOffset, length } = target;
  return encoder.encodeInto(text, new Uint8Array(buffer, byteOffset + offset, length - offset))
    .written;
}

/** Reads what {@link writeUtf8} has written. */
export function readUtf8(source: Buffer, start: number, end: number): string {
  return end - start <= MAX_SHORT_BYTES
    ? source.toString(undefined, start, end)
    : decoder.decode(new Uint8Array(source.buffer, source.byteOffset + start, end - start));
}
