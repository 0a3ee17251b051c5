/**
 * Hides an HTTP/2 client's GOAWAY from the server behind the relay. The frame concerns only streams
 * that a server has pushed (RFC 9113 §6.8), but `Deno.serve` drops all running requests on it. Node's
 * client sends one whenever it gets one.
 *
 * @module
 */

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADER_BYTES = 9;
/** The type follows the three bytes of the length. */
const TYPE_AT = 3;
const GOAWAY = 0x07;
/** Receivers discard frames of unknown types (RFC 9113 §5.5). */
const UNKNOWN = 0xfa;

/** Returns a function that takes each chunk of a client's bytes, and changes it in place. HTTP/1 stays as it is. */
export function hidingGoaway(): (chunk: Uint8Array) => void {
  let prefaceAt = 0;
  let headerAt = 0;
  let length = 0;
  /** The bytes before the next frame header. */
  let skip = 0;
  return (chunk) => {
    for (let at = 0; at < chunk.length;) {
      if (skip > 0) {
        const skipped = Math.min(skip, chunk.length - at);
        at += skipped;
        skip -= skipped;
      } else if (prefaceAt < PREFACE.length) {
        if (chunk[at++] !== PREFACE.charCodeAt(prefaceAt++)) skip = Infinity;
      } else {
        if (headerAt < TYPE_AT) length = length << 8 | chunk[at]!;
        else if (headerAt === TYPE_AT && chunk[at] === GOAWAY) chunk[at] = UNKNOWN;
        at++;
        if (++headerAt === HEADER_BYTES) [skip, length, headerAt] = [length, 0, 0];
      }
    }
  };
}
