/**
 * Encodes any string as one line of ASCII without a dollar sign. Such text is valid in
 * every database encoding, and most keys and values stay readable.
 *
 * @module
 */
import { Buffer } from "node:buffer";

/** Printable ASCII except `$`, and NUL, which is in every key and is stored as a tab. */
const NOT_PLAIN = /[^\0 -#%-~]/;
const UTF8 = "~", UTF16 = "~~";

/** The result is never empty. */
export function toAscii(text: string): string {
  if (text !== "" && text[0] !== UTF8 && !NOT_PLAIN.test(text)) return text.replaceAll("\0", "\t");
  return text.isWellFormed()
    ? UTF8 + Buffer.from(text).toString("base64")
    : UTF16 + Buffer.from(text, "utf16le").toString("base64");
}

/** The inverse of {@link toAscii}. */
export function fromAscii(ascii: string): string {
  if (ascii[0] !== UTF8) return ascii.replaceAll("\t", "\0");
  return ascii.startsWith(UTF16)
    ? Buffer.from(ascii.slice(2), "base64").toString("utf16le")
    : Buffer.from(ascii.slice(1), "base64").toString();
}
