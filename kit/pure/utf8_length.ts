/** A search skips ASCII many times faster than a loop. */
const NOT_ASCII = /[\x80-\uffff]/;
/** In a shorter text, such as an id, a loop ends before a search has started. */
const MIN_SEARCHED_LENGTH = 16;

/** Returns the UTF-8 size of a string. A lone surrogate counts as its replacement, U+FFFD. */
export function utf8Length(text: string): number {
  let bytes = text.length;
  for (let i = text.search(NOT_ASCII); i >= 0 && i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    bytes += unit < 0x800 ? 1 : 2;
    // A surrogate pair has two units and four bytes.
    if ((unit & 0xfc00) === 0xd800 && (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00) i++;
  }
  return bytes;
}

/** An upper bound of {@link utf8Length} that is exact for ASCII, and far cheaper for other text. */
export function maxUtf8Length(text: string): number {
  const { length } = text;
  if (length >= MIN_SEARCHED_LENGTH) return NOT_ASCII.test(text) ? 3 * length : length;
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) >= 0x80) return 3 * length;
  return length;
}
