/**
 * The protocol between gateways and owners. A message's position in the table is its wire code: add
 * new ones at the end.
 *
 * @module
 */

/** The field types. */
export interface Fields {
  /** A whole number from 0 to 2^53 − 1. */
  number: number;
  flag: boolean;
  text: string;
  /** One of the last fields, absent when it and all later ones are empty. */
  trailingText: string;
  /** Text or bytes. */
  data: string | Uint8Array;
  numbers: number[];
  texts: readonly string[];
}

/** `ageMs`: the age of the call chain, at least 1; 0 if the caller is not a handler. */
const REQUEST = {
  id: "number",
  partition: "number",
  ageMs: "number",
  kind: "text",
  key: "text",
} as const;

/** `attempt` identifies one `attach`, so that late messages about an earlier one are ignored. */
const ROUTE = { partition: "number", attempt: "number" } as const;

/** The fields of each message, in the order in which they are written. */
export const MESSAGES = {
  ping: {},
  pong: {},
  /** A gateway's first message. `process` is a random id of its incarnation, and `link` a number that grows with each link. */
  hello: { member: "text", process: "number", link: "trailingText" },

  // Attaching a gateway to a partition.
  /** One for each open socket of the partition, before `attach`. */
  socket: { socket: "number", kind: "text", key: "text", resends: "flag", data: "text" },
  /** `backlog`: the number of requests that the previous owner has returned. They are sent first. */
  attach: { ...ROUTE, token: "number", backlog: "trailingText" },
  notMine: ROUTE,
  ready: ROUTE,
  leaving: ROUTE,
  /** An owner's last message for a partition. `isClean`: no unacknowledged message was started. */
  released: { ...ROUTE, isClean: "flag" },
  confirm: ROUTE,

  // Requests. Headers alternate names and values. `trace` is the caller's trace context.
  /** `order`: for a client's call, its sequence number, a space and the client's id. */
  call: { ...REQUEST, method: "text", args: "texts", trace: "trailingText", order: "trailingText" },
  /** `body`: all of it, or `"none"`, or `"stream"`. */
  fetch: {
    ...REQUEST,
    method: "text",
    url: "text",
    headers: "texts",
    address: "text",
    body: "data",
    trace: "trailingText",
  },
  open: { ...REQUEST, socket: "number", resends: "flag", url: "text", headers: "texts" },
  /** The client has disconnected. */
  abort: { id: "number" },

  // Responses.
  result: { id: "number", value: "text" },
  threw: { id: "number", error: "texts", details: "trailingText" },
  head: { id: "number", status: "number", statusText: "text", headers: "texts", hasBody: "flag" },
  /** The request did not run: send it to the next owner. */
  again: { id: "number" },
  failed: { id: "number", reason: "text", mayHaveRun: "flag" },

  // Bodies, both ways.
  chunk: { id: "number", bytes: "data" },
  end: { id: "number", isWhole: "flag" },
  credit: { id: "number", bytes: "number" },
  cancel: { id: "number" },

  // From a client; kept by its gateway until `ack`.
  message: { socket: "number", sequence: "number", data: "data" },
  closed: { socket: "number", sequence: "number", code: "number", reason: "text" },
  ack: { socket: "number", sequence: "number" },

  // To clients.
  deliver: { sockets: "numbers", data: "data" },
  keep: { socket: "number", data: "text" },
  close: { socket: "number", code: "number", reason: "text" },
  /** The owner has dropped the socket, and messages may be lost. */
  lose: { socket: "number" },
  /** The gateway responds once it has handled all earlier messages. */
  confirmOutput: {},
  outputConfirmed: {},
  /** The link keeps the data, under the next index, until `forgetData`. */
  shareData: { data: "data" },
  deliverShared: { sockets: "numbers", index: "number" },
  forgetData: {},
} as const satisfies Record<string, Record<string, keyof Fields>>;

type Table = typeof MESSAGES;

/** One message, of any type or of some. */
export type Message<Type extends keyof Table = keyof Table> = {
  [T in Type]:
    & { readonly type: T }
    & { readonly [F in keyof Table[T]]: Fields[Table[T][F] & keyof Fields] };
}[Type];

/** A request from a gateway to an object. */
export type RequestMessage = Message<"call" | "fetch" | "open">;
