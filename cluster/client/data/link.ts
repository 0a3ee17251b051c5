import {
  CHANGED,
  type ClientResponse,
  EXECUTE,
  type Follow,
  type OperationRequest,
  PING,
  type REFUSALS,
  REQUEST,
  type Roster,
  type Routing,
} from "../../member/relay/protocol.ts";
import { needsMigration } from "../../coordination/core/migration.ts";
import { NO_STATE } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Cause } from "../../store/caller/failures.ts";
import type { Result } from "../../store/core/operation.ts";
import { Connection } from "../../../transport/rpc/connection.ts";
import { SLICE_BYTES } from "../../../transport/rpc/outbox.ts";
import type { Callback, Method } from "../../../transport/rpc/method.ts";
import type { ConsumableConn } from "../../../transport/conn/consume.ts";
import type { Conn } from "../../../transport/transport.ts";
import type { SafeRequest } from "../../member/relay/requests.ts";

const PING_INTERVAL_MS = 1_000;
/** Counted in intervals, so that a pause of this process is not held against the member. */
const MAX_SILENT_INTERVALS = 5;
/** After a pause of this process that is longer, the member or the network may have dropped the stream. */
const MAX_PAUSE_MS = 3_000;

/** Options of {@link Link}. */
export interface LinkOptions {
  readonly addr: string;
  readonly clock: Clock;
  /** If given, the link detects freezes. Unlike `clock`, it advances while the machine is suspended. */
  readonly wallMs: (() => number) | undefined;
  /** After twice this long, a call that was given up is forgotten. */
  readonly timeoutMs: number;
  /** The cluster that was last seen at a supported protocol level. All links of a client share it. */
  readonly supported: { clusterId?: string };
  readonly onClose: () => void;
  /** Returns what each probe asks of the member's status. */
  readonly follow?: (link: Link) => Follow;
  /** Gets the result of a probe every second, and when the member reports a change. */
  readonly onProbe: (refusal: keyof typeof REFUSALS | undefined) => void;
}

/** A stream to one member. It closes when the member stops responding, however long its calls take. */
export class Link {
  readonly addr: string;
  /** It changes with each bootstrap. */
  clusterId: string = "";
  isRetired: boolean = false;
  /** Whether it is retired only because the client prefers another member. */
  isAbandoned: boolean = false;
  /** These four are the member's last status. */
  roster: Roster | undefined;
  routing: Routing | undefined;
  isClosing: boolean = false;
  causes: ReadonlyMap<number, Cause> = new Map();
  readonly #left = Promise.withResolvers<void>();
  readonly left: Promise<void> = this.#left.promise;
  readonly #options: LinkOptions;
  readonly #connection: Connection;
  /** The `reject` of each call in flight, with whether the call is movable. */
  readonly #calls = new Map<(cause: unknown) => void, boolean>();
  #cancelCheck: () => void;
  #awakeAtMs: number;
  #isReleased = false;
  #silentIntervals = 0;
  #suspicions = 0;
  #clearedSuspicions = 0;

  constructor(conn: Conn, options: LinkOptions) {
    const { addr, clock, wallMs, timeoutMs, onClose } = options;
    this.#options = options;
    this.addr = addr;
    this.#awakeAtMs = wallMs?.() ?? 0;
    const watched = withProgress(conn, () => this.#silentIntervals = 0);
    this.#connection = new Connection(Promise.resolve(watched), conn.remoteAddr, {
      clock,
      defer: (act) => queueMicrotask(act),
      timeoutMs: 2 * Math.max(timeoutMs, PING_INTERVAL_MS * MAX_SILENT_INTERVALS),
      services: new Map([[CHANGED.name, { method: CHANGED, handle: () => this.#refresh() }]]),
      onError: () => {}, // the calls in flight get it
    });
    this.#cancelCheck = clock.setTimer(PING_INTERVAL_MS, () => this.#check());
    this.#connection.closeListeners.add(onClose).add(() => this.#cancelCheck());
  }

  /** Whether a new call may use it. A write on a stream that is already dead would have an unknown outcome. */
  isUsable(): boolean {
    this.#detectPause();
    return !this.isRetired && this.#clearedSuspicions === this.#suspicions;
  }

  /** Makes it unusable until the member responds to a later probe. */
  suspect(): void {
    // Otherwise a process that blocks again and again would never clear it.
    this.#suspicions = this.#clearedSuspicions + 1;
  }

  /** Makes it unusable, and closes it once its calls have ended. */
  retire(): void {
    this.isRetired = true;
    this.isAbandoned = false;
  }

  /** Marks a link that has just been retired as one whose member still serves it. */
  abandon(): void {
    this.isAbandoned = true;
    this.leave();
  }

  /** Notes that the session has moved on, while the member still responds. */
  leave(): void {
    this.#left.resolve();
  }

  /**
   * Resolves to the reason for which the member cannot serve calls, if there is one.
   *
   * @param asksLevel Requests the routing, which has the level. A closing member then waits for this
   * stream to move, so a link that follows nothing asks only about a cluster that is new to the client.
   */
  async probe(asksLevel: boolean = false): Promise<keyof typeof REFUSALS | undefined> {
    const suspicions = this.#suspicions;
    const follow = asksLevel ? { version: 0 } : this.#options.follow?.(this);
    const response = await this.#call(REQUEST, {
      type: "ready",
      follow: follow && { ...follow, newestSession: this.roster?.newestSession ?? 0 },
    });
    if (response.type === "refused") return response.why;
    if (response.type === "result") {
      const { supported } = this.#options, level = response.status?.routing?.level;
      if (level === undefined && response.value !== supported.clusterId) {
        return asksLevel ? "oldRelease" : await this.probe(true);
      }
      if (level !== undefined && needsMigration({ ...NO_STATE, level })) return "lowLevel";
      this.clusterId = supported.clusterId = response.value;
      this.routing = response.status?.routing ?? this.routing;
      this.roster = response.status?.roster ?? this.roster;
      this.isClosing = response.status?.isClosing === true;
      this.causes = new Map(response.status?.causes);
    }
    this.#detectPause();
    this.#clearedSuspicions = suspicions;
  }

  /** Resolves to the name of the member's cluster. */
  ping(): Promise<string> {
    return this.#call(PING, null);
  }

  /** @throws {ClusterError} `overloaded`, before anything is sent. */
  assertWritable(): void {
    if (!this.#connection.isBacklogged) return;
    const message =
      "Cannot send the call as too many are waiting: await some before you start more";
    throw new ClusterError("overloaded", message);
  }

  /**
   * After a rejection the request may have been executed.
   *
   * @param isMovable Whether another member may execute it while this one still could.
   */
  request(
    request: SafeRequest,
    isMovable: boolean = false,
  ): Promise<ClientResponse> {
    return new Promise((resolve, reject) => {
      this.#calls.set(reject, isMovable);
      this.#connection.call(REQUEST, request, {
        resolve: (response) => {
          this.#calls.delete(reject);
          resolve(response);
          if (this.#isReleased) this.release();
        },
        reject: (cause) => {
          this.#calls.delete(reject);
          reject(cause);
        },
      });
    });
  }

  /** An operation does not keep a retired link open, as its caller sends it again on the next. */
  execute(request: OperationRequest, callback: Callback<Result>): void {
    this.#connection.call(EXECUTE, request, callback);
  }

  /** Closes it as soon as its calls have ended, for a member that waits for that. */
  release(): void {
    this.#isReleased = true;
    if (this.#calls.size === 0) this.close();
  }

  rejectMovable(cause: Error): void {
    for (const [reject, isMovable] of this.#calls) {
      if (!isMovable) continue;
      this.#calls.delete(reject);
      reject(cause);
    }
  }

  close(cause?: Error): void {
    this.#connection.close(cause);
  }

  #call<Req, Res>(method: Method<Req, Res>, request: Req): Promise<Res> {
    return new Promise<Res>((resolve, reject) =>
      this.#connection.call(method, request, { resolve, reject })
    );
  }

  #detectPause(): void {
    const nowMs = this.#options.wallMs?.() ?? 0;
    if (nowMs - this.#awakeAtMs > MAX_PAUSE_MS) this.suspect();
    this.#awakeAtMs = nowMs;
  }

  #check(): void {
    const { clock } = this.#options;
    if (this.isRetired && this.#calls.size === 0) return this.close();
    if (++this.#silentIntervals > MAX_SILENT_INTERVALS) {
      return this.close(
        new Error(`it sent nothing for ${MAX_SILENT_INTERVALS * PING_INTERVAL_MS} ms`),
      );
    }
    this.#cancelCheck = clock.setTimer(PING_INTERVAL_MS, () => this.#check());
    this.#detectPause();
    this.#refresh();
  }

  #refresh(): void {
    this.probe().then(this.#options.onProbe, () => {});
  }
}

/** Reports signs of the peer's life. Pings are none while they wait behind a large message, in either direction. */
function withProgress(conn: ConsumableConn, onProgress: () => void): ConsumableConn {
  return {
    remoteAddr: conn.remoteAddr,
    read: (consume) =>
      conn.read(consume && ((chunk) => (onProgress(), consume(chunk))))
        .then((chunk) => (onProgress(), chunk)),
    write: (bytes) =>
      bytes.length < SLICE_BYTES ? conn.write(bytes) : conn.write(bytes).then(onProgress),
    setReadDeadline: (afterMs) => conn.setReadDeadline(afterMs),
    close: () => conn.close(),
    abort: (reason) => conn.abort(reason),
    [Symbol.asyncDispose]: () => conn[Symbol.asyncDispose](),
  };
}
