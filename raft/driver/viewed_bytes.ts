/**
 * The bytes of a typed array or `DataView` from a user's code, without a copy.
 *
 * @param rule Begins the error's message, such as `'encode' must return`.
 * @throws {TypeError} When it is anything else.
 */
export function viewedBytes(value: unknown, rule: string): Uint8Array {
  if (ArrayBuffer.isView(value)) {
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  }
  if (value instanceof Promise) value.catch(() => {}); // the error below reports the mistake
  throw new TypeError(`${rule} a Uint8Array: current value is of type ${typeof value}`);
}
