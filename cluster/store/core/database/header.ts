import type { Mark } from "../change.ts";
import type { ClientRecord } from "../replication/messages.ts";

/** The mark in the database is never this far behind a position that was issued. */
export const MAX_POSITION_LAG: number = 2 ** 24;

/** Describes a partition's rows: they are the persisted part of its log up to the mark. */
export interface Header extends Mark {
  /** The partition's `persisted` number. A copy from before a loss of the partition has another. */
  readonly origin: number;
  /** The complete copy; empty while there is none. */
  readonly copy: string;
  /** The version of the policy that selected the rows. */
  readonly policy: number;
  readonly timeMs: number;
  /** The logical time at which the last row of a request expires; 0 if there is none. */
  readonly requestsUntilMs: number;
  /** Whether rows of other copies may exist. */
  readonly hasGarbage: boolean;
  /** The deduplication records of recent clients, which would otherwise cost a row in each write. */
  readonly clients: ReadonlyMap<string, ClientRecord>;
}

export const NO_HEADER: Header = {
  origin: 0,
  copy: "",
  policy: 0,
  position: 0,
  epoch: 0,
  timeMs: 0,
  requestsUntilMs: 0,
  hasGarbage: false,
  clients: new Map(),
};

export function encodeHeader(header: Header): string {
  const { copy, hasGarbage, origin, policy, position, epoch, timeMs, requestsUntilMs } = header;
  const clients = [];
  for (const [name, record] of header.clients) clients.push([name, packClient(record)]);
  return JSON.stringify([
    copy,
    hasGarbage,
    origin,
    policy,
    position,
    epoch,
    timeMs,
    requestsUntilMs,
    clients,
  ]);
}

/** `undefined`: it is damaged. */
export function decodeHeader(text: string | null): Header | undefined {
  if (text === null) return NO_HEADER;
  try {
    const fields = JSON.parse(text);
    const [copy, hasGarbage, origin, policy, position, epoch, timeMs, requestsUntilMs, packed] =
      fields;
    if (typeof copy !== "string" || !/^[a-z\d.]*$/.test(copy)) return undefined;
    if (typeof hasGarbage !== "boolean" || !fields.slice(2, 8).every(Number.isSafeInteger)) {
      return undefined;
    }
    const clients = new Map<string, ClientRecord>();
    for (const [name, record] of packed) clients.set(String(name), unpackClient(record));
    return { origin, copy, policy, position, epoch, timeMs, requestsUntilMs, hasGarbage, clients };
  } catch {
    return undefined;
  }
}

export function encodeClient(record: ClientRecord): string {
  return JSON.stringify(packClient(record));
}

/** `undefined`: it is damaged. */
export function decodeClient(text: string): ClientRecord | undefined {
  try {
    return unpackClient(JSON.parse(text));
  } catch {
    return undefined;
  }
}

type PackedClient = (number | string)[];

/** Sequence numbers are relative to `oldest`, and each is followed by its result if it has one. */
function packClient({ oldest, timeMs, done }: ClientRecord): PackedClient {
  const packed: PackedClient = [oldest, timeMs];
  for (const request of done) {
    packed.push(request[0] - oldest);
    if (request[1] !== null) packed.push(request[1]);
  }
  return packed;
}

function unpackClient([first, second, ...rest]: PackedClient): ClientRecord {
  const oldest = integer(first);
  const done: [number, string | null][] = [];
  for (const item of rest) {
    if (typeof item === "string") done.at(-1)![1] = item;
    else done.push([oldest + integer(item), null]);
  }
  return { oldest, timeMs: integer(second), done };
}

function integer(value: unknown): number {
  if (!Number.isSafeInteger(value)) throw new TypeError("not an integer");
  return value as number;
}
