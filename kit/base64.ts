/**
 * Decodes padded Base64 with the runtime's decoder, which is several times as fast as a scripted
 * one. That decoder skips what it cannot read, so the length of its result is checked.
 *
 * @module
 */
import { Buffer } from "node:buffer";

/** The result may share its memory with other buffers. Throws `TypeError` for malformed text. */
export function bufferFromBase64(text: string): Buffer {
  const padding = text.endsWith("==") ? 2 : text.endsWith("=") ? 1 : 0;
  const buffer = Buffer.from(text, "base64");
  if (buffer.length !== text.length / 4 * 3 - padding) {
    throw new TypeError("Cannot decode bytes as their Base64 text is malformed");
  }
  return buffer;
}

/** Like {@link bufferFromBase64}, but the result is a plain array with memory of its own. */
export function bytesFromBase64(text: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array(bufferFromBase64(text));
}
