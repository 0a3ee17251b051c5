import type { Cluster } from "../cluster/cluster.ts";
import { type Internals, internalsOf } from "../cluster/internals.ts";
import { misuse } from "../kit/pure/options.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { chains } from "./chain.ts";
import { failureOf, labelOf, unavailable } from "./failures.ts";
import { fetchFrom } from "./gateway/fetch.ts";
import { openAt } from "./gateway/open.ts";
import { PendingCall, type Target } from "./gateway/pending.ts";
import { type Kind, kindOf } from "./kind.ts";
import type { Handlers, Objects, ObjectsOptions, Remote, Self } from "./types.ts";
import { assertName } from "./values.ts";
import { type ObjectsPart, objectsPart } from "./part.ts";

/**
 * The live state of each key, on one member at a time. `make` runs there when the key is first asked for; the methods that it returns can be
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
 *     return sum; // leaves once every holder has the sum
 *   },
 * }));
 *
 * await counters.get("visits").add(2);
 * assertEquals(await counters.get("visits").add(3), 5);
 * ```
 *
 * @param kind Names these objects and their data, for good.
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
  if (part.kinds.has(kind)) {
    throw new TypeError(misuse(action, "'kind' must be declared once on a member", kind));
  }
  part.kinds.add(kind);
  internals.onStart(() => part.host!.declare(declared));
  const remotes = new Remotes(cluster, internals, declared);
  return Object.freeze({
    get(key: string): Remote<T> {
      assertName("get an object", "key", key);
      return new Proxy({ key }, remotes) as unknown as Remote<T>;
    },
  });
}

/** Turns what is done with the result of `get()` into requests. */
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
    // The language asks for these by itself, when a value is awaited or printed.
    if (typeof name === "symbol" || name === "then" || name === "toJSON") return undefined;
    if (name === "toString") return () => labelOf({ kind: this.#kind.name, key });
    if (name === "valueOf") return undefined;
    if (name === "fetch") return (request: Request, env: unknown) => this.#fetch(key, request, env);
    return (...args: unknown[]) => this.#call(key, name, args);
  }

  #call(key: string, method: string, args: readonly unknown[]): Promise<unknown> {
    try {
      const target = this.#target(key);
      if (target === undefined) {
        if (this.#part.host?.gate.isDraining) throw new StoppedError("call an object");
        throw failureOf(labelOf({ kind: this.#kind.name, key }), "notRunning", false);
      }
      const call = new PendingCall(target, method, args);
      target.route.submit(call);
      return this.#waiting(call.promise);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #fetch(key: string, request: Request, env: unknown): Promise<Response> {
    if (typeof request?.headers?.get !== "function") {
      const rule = "'request' must be a Request, such as Hono's c.req.raw";
      throw new TypeError(misuse("pass on a request", rule, request));
    }
    const target = this.#target(key);
    if (target === undefined) return unavailable("notRunning", false);
    return await this.#waiting(
      request.headers.get("upgrade")?.toLowerCase() === "websocket"
        ? openAt(target, this.#kind.sockets === "resend", request, env)
        : fetchFrom(target, request, env),
    );
  }

  /** `undefined` before the member has a table, and once it closes; the handlers that it waits for then may still call. */
  #target(key: string): Target | undefined {
    const gate = this.#part.host?.gate;
    if (!gate?.context.state.partitions.length) return undefined;
    if (gate.isDraining && chains.getStore()?.beganMs === undefined) return undefined;
    return { route: gate.route(this.#cluster.partition(key)), kind: this.#kind.name, key };
  }

  /** Virtual time passes for a test that waits, not for an object that does: its member may crash, and it would pass for ever. */
  #waiting<R>(promise: Promise<R>): Promise<R> {
    return chains.getStore() === undefined ? this.#internals.waiting(promise) : promise;
  }
}
