/**
 * The public types of objects.
 *
 * @module
 */
import type { Held } from "../../coordination/leaderships.ts";

/** The event handlers of an object. Unlike its methods, they cannot be called remotely. */
export interface Handlers {
  /** Handles an HTTP request. `from.address` is the IP address of the client's connection, or empty if the gateway was given no `env`. */
  fetch?(request: Request, from: { readonly address: string }): Response | Promise<Response>;
  /**
   * A client opens a WebSocket. Throw a plain `Error` to refuse it with 403; other errors are also
   * logged as warnings. Not called again on reactivation.
   */
  open?(socket: ObjectSocket, request: Request): unknown;
  /** A client sent something. What this throws is logged, and the socket is closed with 1011. */
  message?(socket: ObjectSocket, data: string | Uint8Array): unknown;
  /** A socket was closed, by either side; 1006: its gateway was lost. It is not in `sockets` any more. */
  close?(socket: ObjectSocket, code: number, reason: string): unknown;
  /**
   * An alarm is due. Called until it succeeds, is set again or is cancelled: again after 1 s, doubling
   * to 5 minutes. The calls for one name do not overlap.
   */
  alarm?(name: string, due: Date): unknown;
  /** The last chance to store something; it has up to 5 s. Not called when the member has lost its lease. */
  stop?(why: "idle" | "moving" | "closing"): unknown;
}

/**
 * An object's access to the cluster. After deactivation, every read, write and send throws
 * `ClusterError` `gone`.
 */
export interface Self extends Held {
  /** The object's key. */
  readonly key: string;
  /** Its data. @throws {TypeError} With `storage: false`. */
  readonly storage: ObjectStorage;
  /** Its open WebSockets, on all members, including those whose `open` handler is still running. */
  readonly sockets: ReadonlySet<ObjectSocket>;
  /**
   * Schedules the `alarm` handler, surviving crashes; `undefined` cancels. Committed atomically with the writes of this turn.
   * In `make`, a new date for an alarm that is due takes effect after that alarm has fired.
   *
   * @throws {TypeError} With `storage: false`, or when `at` is not a valid date.
   * @throws {ClusterError} `tooLarge`: the object has 100 alarms.
   */
  alarm(name: string, at: Date | undefined): void;
  /**
   * A snapshot of the object's alarms by name. An alarm is listed until its handler has succeeded.
   *
   * @throws {TypeError} With `storage: false`.
   */
  alarms(): ReadonlyMap<string, Date>;
  /**
   * Deletes all data and alarms, atomically with the other writes of this turn. The object keeps
   * its variables and sockets, and may write again.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { objects } from "@ck/cluster/objects";
   * import { assertEquals } from "@std/assert";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const cart = objects(cluster, "cart", (self) => ({
   *   remind: () => self.alarm("remind", new Date("2100-01-01")),
   *   reminders: () => self.alarms().size,
   *   checkOut: () => self.destroy(),
   * })).get("ada");
   *
   * await cart.remind();
   * await cart.checkOut();
   * assertEquals(await cart.reminders(), 0);
   * ```
   *
   * @throws {TypeError} With `storage: false`.
   */
  destroy(): void;
}

/**
 * An object's data, held in memory. The writes between two `await`s are atomic, and responses are
 * sent once they are committed.
 */
export interface ObjectStorage {
  /** How many entries there are. */
  readonly size: number;
  /** A frozen copy of a value. */
  get<V>(name: string): V | undefined;
  /**
   * A snapshot of the selected entries, sorted by name. A string selects by prefix. The cost of a
   * call follows the number of entries that it returns.
   *
   * @example Read the latest lines
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { objects } from "@ck/cluster/objects";
   * import { assertEquals } from "@std/assert";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const log = objects(cluster, "log", ({ storage }) => ({
   *   add: (line: string) => storage.append(line),
   *   latest: () => storage.entries({ reverse: true, limit: 2 }).toArray().map(([, line]) => line),
   * })).get("ada");
   *
   * for (const line of ["a", "b", "c"]) await log.add(line);
   * assertEquals(await log.latest(), ["c", "b"]);
   * ```
   *
   * @throws {TypeError | RangeError} When an option is unknown or invalid, or a prefix is given but `undefined`.
   */
  entries<V>(
    options?: string | EntriesOptions,
  ): IterableIterator<[name: string, value: V]> & IteratorObject<[name: string, value: V]>;
  /**
   * Sets an entry. When it throws, nothing has changed.
   *
   * @throws {TypeError} When the value is not plain data: JSON values and `Uint8Array`.
   * @throws {ClusterError} `tooLarge`: above 1 MiB a value, or 16 MiB an object. `full`: a replica's member has 1 GiB.
   */
  set(name: string, value: unknown): void;
  /**
   * Sets the next name, `#` and 15 digits, so that `entries("#")` has the order of appending. Names only grow, also after
   * deletions. They are consecutive while the object has such an entry, but need not begin at 1. Throws as `set` does.
   */
  append(value: unknown): void;
  /** Deletes an entry, if it is there. */
  delete(name: string): void;
  /** Deletes all entries. Alarms stay. */
  clear(): void;
}

/** Options of `storage.entries()`. Names are compared by their UTF-16 code units, as `<` does. */
export interface EntriesOptions {
  /** Selects the names that begin with it. @default {""} */
  readonly prefix?: string | undefined;
  /** The inclusive lower bound of the names, also with `reverse`. @default {""} */
  readonly start?: string | undefined;
  /** The exclusive lower bound of the names, such as the last name of the previous page. @default {undefined} no bound */
  readonly startAfter?: string | undefined;
  /** The exclusive upper bound of the names, also with `reverse`. @default {undefined} no bound */
  readonly end?: string | undefined;
  /** Whether the highest name comes first. @default {false} */
  readonly reverse?: boolean | undefined;
  /** The maximum number of entries, an integer from 0. With `reverse`, they are the highest. @default {Infinity} */
  readonly limit?: number | undefined;
}

/** A client's WebSocket, on whichever member it is connected to. */
export interface ObjectSocket {
  /** Application data, kept while the socket is open: plain data, up to 16 KiB. Setting anything else throws. */
  data: unknown;
  /** Sends up to 16 MiB, once earlier writes are committed. Does nothing on a closed socket. */
  send(data: string | Uint8Array): void;
  /** Closes the socket, by default with 1000. @throws {RangeError} When WebSockets do not allow the code, or the reason has over 123 bytes. */
  close(code?: number, reason?: string): void;
}

/** A proxy for the methods of an object. Arguments and results are plain data. They reject with `ClusterError`, or what the method throws. */
export type Remote<T> =
  & {
    /**
     * Forwards an HTTP or WebSocket request to the object. `env` is the server's second handler
     * argument: Hono's `c.env`.
     */
    fetch(request: Request, env?: unknown): Promise<Response>;
  }
  & {
    [M in Exclude<keyof T, keyof Handlers>]: T[M] extends (...of: infer A) => infer R
      ? (...of: A) => Promise<Awaited<R>>
      : never;
  };

/** The objects of one kind. */
export interface Objects<T> {
  /** A proxy for the object of a key. Sends and activates nothing. @throws {TypeError | RangeError} Unless the key is a string of up to 1,024 characters. */
  get(key: string): Remote<T>;
}

/** Options of `objects()`. */
export interface ObjectsOptions {
  /** Whether objects keep data. Without, `self.storage` and `self.alarm()` throw. @default {true} */
  readonly storage?: boolean;
  /** Idle time after which an object is stopped; its data and sockets stay. At least 1 ms, or `Infinity`, which an object that pushes from a timer or a channel needs. @default {60000} */
  readonly idleMs?: number;
  /** When the member of an object dies, its sockets are closed with 1012; with `resend` they stay, and a message may arrive twice. @default {"close"} */
  readonly sockets?: "close" | "resend";
  /** Whether metrics name the ten busiest keys. Keys may be secrets, and each makes a time series. @default {false} */
  readonly keysInMetrics?: boolean;
  /** How many `alarm` handlers of this kind a member runs at a time: an integer from 1, or `Infinity`. Other due alarms wait, the longest overdue first. @default {256} */
  readonly alarmConcurrency?: number;
}
