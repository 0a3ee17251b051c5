/**
 * What a gate and an owner say to each other. The place of a message in the table is its code on the wire: add new ones at the end.
 *
 * @module
 */

/** What a field can be. */
export interface Fields {
  /** A whole number from 0 to 2^53 − 1. */
  number: number;
  flag: boolean;
  text: string;
  /** A last field that older members neither send nor read; empty when it is absent. */
  trailingText: string;
  /** Text or bytes. */
  data: string | Uint8Array;
  numbers: number[];
  texts: readonly string[];
}

/** `ageMs`: of the request whose handler asks, at least 1; 0: no handler asks. */
const REQUEST = {
  id: "number",
  partition: "number",
  ageMs: "number",
  kind: "text",
  key: "text",
} as const;

/** `attempt` names one `attach` of a gate, so that a late word about an earlier one does nothing. */
const ROUTE = { partition: "number", attempt: "number" } as const;

/** The fields of each message, in the order in which they are written. */
export const MESSAGES = {
  ping: {},
  pong: {},
  /** The first word of a gate. `process` is drawn at its start. */
  hello: { member: "text", process: "number" },

  // A gate and one reign over a partition.
  /** One for each open socket of the partition, before `attach`. */
  socket: { socket: "number", kind: "text", key: "text", resends: "flag", data: "text" },
  attach: { ...ROUTE, token: "number" },
  notMine: ROUTE,
  ready: ROUTE,
  leaving: ROUTE,
  /** The last word of a reign. `isClean`: messages that were not acknowledged were not begun. */
  released: { ...ROUTE, isClean: "flag" },
  confirm: ROUTE,

  // Requests. Headers are names and values in turn.
  call: { ...REQUEST, method: "text", args: "texts" },
  /** `body`: all of it, or `"none"`, or `"stream"`. */
  fetch: {
    ...REQUEST,
    method: "text",
    url: "text",
    headers: "texts",
    address: "text",
    body: "data",
  },
  open: { ...REQUEST, socket: "number", resends: "flag", url: "text", headers: "texts" },
  /** The client has hung up. */
  abort: { id: "number" },

  // Answers.
  result: { id: "number", value: "text" },
  threw: { id: "number", error: "texts", details: "trailingText" },
  head: { id: "number", status: "number", statusText: "text", headers: "texts", hasBody: "flag" },
  /** It did not run: ask the next owner. */
  again: { id: "number" },
  failed: { id: "number", reason: "text", mayHaveRun: "flag" },

  // Bodies, both ways.
  chunk: { id: "number", bytes: "data" },
  end: { id: "number", isWhole: "flag" },
  credit: { id: "number", bytes: "number" },
  cancel: { id: "number" },

  // From a client; kept by its gate until `ack`.
  message: { socket: "number", sequence: "number", data: "data" },
  closed: { socket: "number", sequence: "number", code: "number", reason: "text" },
  ack: { socket: "number", sequence: "number" },

  // To clients.
  deliver: { sockets: "numbers", data: "data" },
  keep: { socket: "number", data: "text" },
  close: { socket: "number", code: "number", reason: "text" },
  /** The owner has forgotten the socket, and something of it may be lost. */
  lose: { socket: "number" },
} as const satisfies Record<string, Record<string, keyof Fields>>;

type Table = typeof MESSAGES;

/** One message, of any type or of some. */
export type Message<Type extends keyof Table = keyof Table> = {
  [T in Type]:
    & { readonly type: T }
    & { readonly [F in keyof Table[T]]: Fields[Table[T][F] & keyof Fields] };
}[Type];

/** What a gate asks of an object. */
export type RequestMessage = Message<"call" | "fetch" | "open">;

/** Headers as they travel. */
export function listOf(headers: Headers): readonly string[] {
  const list: string[] = [];
  for (const [name, value] of headers) list.push(name, value);
  return list;
}

/** Reads what {@link listOf} wrote. */
export function headersOf(list: readonly string[]): [string, string][] {
  const headers: [string, string][] = [];
  for (let at = 0; at + 1 < list.length; at += 2) headers.push([list[at]!, list[at + 1]!]);
  return headers;
}
