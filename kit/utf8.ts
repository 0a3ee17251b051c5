import type { Buffer } from "node:buffer";

const encoder = new TextEncoder();

/** Writes a string that is known to fit, and returns its bytes. On Deno `Buffer.write` takes twice as long. */
export const writeUtf8: (target: Buffer, offset: number, text: string) => number =
  "Deno" in globalThis
    ? ({ buffer, byteOffset, length }, offset, text) =>
      encoder.encodeInto(text, new Uint8Array(buffer, byteOffset + offset, length - offset)).written
    : (target, offset, text) => target.write(text, offset);
