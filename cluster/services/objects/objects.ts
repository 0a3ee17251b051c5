import { assertNoOptions } from "../../../kit/pure/arguments.ts";
import type { Cluster } from "../../cluster.ts";
import { type Internals, internalsOf } from "../../member/internals.ts";
import { redeclare } from "../../member/handles/redeclarations.ts";
import { copyData } from "../../member/handles/copy_data.ts";
import { misuse } from "../../../kit/pure/options.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { inSpan, isTracing, traceContext } from "../../../kit/tracing.ts";
import { chains } from "./chain.ts";
import { failureOf, labelOf, unavailable } from "./failures.ts";
import { fetchFrom } from "./gateway/fetch.ts";
import type { Gateway } from "./gateway/gateway.ts";
import { openAt } from "./gateway/open.ts";
import { PendingCall, type Target } from "./gateway/pending.ts";
import { type Kind, kindOf } from "./kind.ts";
import type { Handlers, Objects, ObjectsOptions, Remote, Self } from "./types.ts";
import { assertName } from "./values.ts";
import { type ObjectsPart, objectsPart } from "./part.ts";

/**
 * Declares a kind of stateful object. Each key is active on one member at a time. `make` runs there on first use; the methods that it returns can be
 * called from every member, and so can `fetch`. Declare a kind on every member that has a weight, before or after its start.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { objects } from "@ck/cluster/objects";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const counters = objects(cluster, "counter", ({ storage }) => ({
 *   add(amount: number): number {
 *     const sum = (storage.get<number>("sum") ?? 0) + amount;
 *     storage.set("sum", sum);
 *     return sum; // sent once the write is committed
 *   },
 * }));
 *
 * await counters.get("visits").add(2);
 * assertEquals(await counters.get("visits").add(3), 5);
 * ```
 *
 * @param kind Identifies these objects and their stored data, so it must not change.
 * @throws {TypeError | RangeError} When an argument or option is wrong, or this member has the kind already.
 * @throws {ClusterError} `noAgreement`, with `gossip()`.
 */
export function objects<T extends object>(
  cluster: Cluster,
  kind: string,
  make: (self: Self) => (T & Handlers) | Promise<T & Handlers>,
  options: ObjectsOptions = {},
): Objects<T> {
  const action = "declare objects";
  const internals = internalsOf(cluster, action);
  internals.assertConsensus(action);
  const declared = kindOf(kind, make, options);
  const part = internals.part("objects", objectsPart);
  const onReload = redeclare(internals, `objects ${kind}`);
  if (part.kinds.has(kind)) {
    throw new TypeError(misuse(action, "'kind' must be declared once on a member", kind));
  }
  part.kinds.add(kind);
  onReload(() => part.kinds.delete(kind));
  internals.onStart(() => part.host!.declare(declared));
  const remotes = new Remotes(cluster, internals, declared);
  return Object.freeze({
    get(key: string, options?: unknown): Remote<T> {
      assertNoOptions("get an object", options);
      assertName("get an object", "key", key);
      return new Proxy({ key }, remotes) as unknown as Remote<T>;
    },
  });
}

/** Turns method calls on the result of `get()` into requests. */
class Remotes implements ProxyHandler<{ readonly key: string }> {
  readonly #cluster: Cluster;
  readonly #internals: Internals;
  readonly #part: ObjectsPart;
  readonly #kind: Kind;

  constructor(cluster: Cluster, internals: Internals, kind: Kind) {
    this.#cluster = cluster;
    this.#internals = internals;
    this.#part = internals.part("objects", objectsPart);
    this.#kind = kind;
  }

  get({ key }: { readonly key: string }, name: string | symbol): unknown {
    // JavaScript reads these implicitly when a value is awaited or printed.
    if (typeof name === "symbol" || name === "then" || name === "toJSON") return undefined;
    if (name === "toString") return () => labelOf({ kind: this.#kind.name, key });
    if (name === "valueOf") return undefined;
    const send = (...args: unknown[]): Promise<unknown> =>
      this.#internals.early.isHolding
        ? this.#sendAfterStart(key, name, args)
        : this.#send(key, name, args);
    if (!isTracing()) return send;
    const traced = { service: this.#kind.name, method: name };
    return (...args: unknown[]) => inSpan(traced, () => send(...args));
  }

  get #gateway(): Gateway {
    return this.#part.host!.gateway;
  }

  get #isRestoring(): boolean {
    return this.#gateway.readers.state.restore !== undefined;
  }

  #send(key: string, method: string, args: readonly unknown[]): Promise<unknown> {
    return method === "fetch"
      ? this.#fetch(key, args[0] as Request, args[1])
      : this.#call(key, method, args);
  }

  #sendAfterStart(key: string, method: string, args: readonly unknown[]): Promise<unknown> {
    const copies = method === "fetch" ? args : copyData(args);
    // The result is boxed, so that only a failed wait becomes `notRunning`.
    return this.#internals.early.hold(() => ({ sent: this.#send(key, method, copies) })).then(
      ({ sent }) => sent,
      (error) => {
        if (method === "fetch") return unavailable("notRunning", false);
        if (error?.name === "StoppedError") throw error;
        const failure = failureOf(labelOf({ kind: this.#kind.name, key }), "notRunning", false);
        throw Object.assign(failure, { cause: error });
      },
    );
  }

  #call(key: string, method: string, args: readonly unknown[]): Promise<unknown> {
    try {
      const target = this.#target(key);
      if (target === undefined) {
        if (this.#part.host?.gateway.isDraining) throw new StoppedError("call an object");
        throw failureOf(labelOf({ kind: this.#kind.name, key }), "notRunning", false);
      }
      if (this.#gateway.isClosed) this.#internals.running("call an object"); // names a failure
      if (this.#isRestoring) throw failureOf(labelOf(target), "restoring", false);
      const call = new PendingCall(target, method, args, this.#gateway.readers);
      this.#gateway.admission.call(this.#gateway.route(target.partition), call);
      return this.#waiting(call.promise);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #fetch(key: string, request: Request, env: unknown): Promise<Response> {
    if (typeof request?.headers?.get !== "function") {
      const rule = "'request' must be a Request, such as Hono's c.req.raw";
      throw new TypeError(misuse("forward a request", rule, request));
    }
    const target = this.#target(key);
    if (target === undefined) return unavailable("notRunning", false);
    if (this.#isRestoring) return unavailable("restoring", false);
    return await this.#waiting(
      request.headers.get("upgrade")?.toLowerCase() === "websocket"
        ? openAt(this.#gateway, target, this.#kind.sockets === "resend", request, env)
        : fetchFrom(
          this.#gateway.route(target.partition),
          target,
          request,
          env,
          traceContext(),
        ),
    );
  }

  /**
   * `undefined` before the member has a partition table, and once it closes, except for the
   * handlers that it is draining.
   */
  #target(key: string): Target | undefined {
    const gateway = this.#part.host?.gateway;
    if (!gateway?.hasPartitionTable) return undefined;
    if (gateway.isDraining && chains.getStore()?.chainStartMs === undefined) return undefined;
    return { partition: this.#cluster.partition(key), kind: this.#kind.name, key };
  }

  /**
   * Virtual time advances while a test waits, but not while an object does: its member may crash,
   * and time would advance forever.
   */
  #waiting<R>(promise: Promise<R>): Promise<R> {
    const paced = this.#gateway.pacer.pace(promise);
    return chains.getStore() === undefined ? this.#internals.waiting(paced) : paced;
  }
}
