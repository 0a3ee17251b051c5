import type { Buffer } from "node:buffer";

const encoder = new TextEncoder();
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
