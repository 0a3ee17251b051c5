/** Stand-in for `jsr:@std/encoding`: the same code, from npm. */
export { decodeBase64, encodeBase64 } from "byte-encodings/base64";
export { decodeHex, encodeHex } from "byte-encodings/hex";
