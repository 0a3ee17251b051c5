const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true });

/**
 * Decodes text that a user wrote, and drops a byte-order mark. Stored and transmitted strings need
 * another decoder, since they must keep that character.
 *
 * @param name The subject of the error, such as the file's path.
 * @throws {TypeError} When the bytes are not UTF-8.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw new TypeError(`${name} is not UTF-8: save it in that encoding`, { cause });
  }
}
