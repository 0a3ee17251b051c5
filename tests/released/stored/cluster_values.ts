/** The data of the `cluster` fixture. */

export const VALUES: [string, unknown][] = Object.entries({
  text: "tea",
  emptyText: "",
  unicode: 'größe 茶 🍵 \0 \n " \\ \ud800',
  zero: 0,
  fraction: -1.5e-7,
  largest: Number.MAX_SAFE_INTEGER,
  yes: true,
  no: false,
  nothing: null,
  list: [1, "two", [null], {}],
  emptyList: [],
  record: { a: { b: [1] }, "": 2 },
  bytes: Uint8Array.from({ length: 256 }, (_, i) => i),
  emptyBytes: new Uint8Array(),
  bytesInside: { parts: [Uint8Array.of(1, 2)] },
  likeBytes: { $bytes: "AQI=" },
  long: "0123456789".repeat(1_000),
});
export const ODD_KEYS = ["", "茶/🍵", "a\0b", "__proto__", "k".repeat(4_096)];
export const LINES = ["first", { second: 2 }, Uint8Array.of(3)];
export const ENTRIES = new Map<string, unknown>([
  ...VALUES,
  ...ODD_KEYS.map((key) => [key, key.length] as const),
  ...Array.from({ length: 200 }, (_, i) => [`key ${i}`, i] as const),
  ["paid", "later"],
]);
