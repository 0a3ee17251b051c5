/**
 * Shares one transport and port between gossip and a Raft group.
 *
 * @module
 */
import { lastResort, logtape } from "../kit/logger.ts";
import { guardedTransport } from "./conn/guarded.ts";
import { Protocols } from "./protocols/protocols.ts";
import { inheritRouteGuard } from "./secure/route_guard.ts";
import type { Transport } from "./transport.ts";
import { assertNoOptions } from "../kit/pure/arguments.ts";

/**
 * The two views of a shared transport. Closing one resets its connections and refuses new ones. The
 * underlying transport closes when both are closed.
 */
export interface SharedTransport<T extends Transport> {
  /**
   * Carries packets and gossip connections, and exposes the transport's other members, such as
   * `routes()`.
   */
  readonly gossip: T;
  /** The connections of Raft; sends no packets. */
  readonly raft: Transport;
  /**
   * Returns a new Raft transport once the previous one is closed, without interrupting gossip. An
   * evicted member can thus restart Raft on the same port.
   *
   * @throws {Error} When the last one is not closed, or the transport is.
   */
  reopenRaft(): Transport;
}

/**
 * Lets a `Node` and a `RaftNode` share one transport, port and set of HTTP/2 sessions. Inbound
 * streams are routed by their first byte.
 *
 * @example Usage
 * ```ts
 * import { memoryNetwork, shareTransport } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const network = memoryNetwork();
 * const { gossip, raft } = shareTransport(network.transport("a:1"));
 * const received = Promise.withResolvers<Uint8Array | undefined>();
 * gossip.serve({ packet: () => {}, connection: (conn) => conn.abort() });
 * raft.serve({ packet: () => {}, connection: (conn) => conn.read().then(received.resolve) });
 *
 * await using peer = network.transport("b:1");
 * const conn = await peer.dial("a:1");
 * await conn.write(Uint8Array.of(0xce, 1));
 * assertEquals(await received.promise, Uint8Array.of(0xce, 1));
 * conn.abort();
 * await gossip.close();
 * await raft.close();
 * ```
 */
export function shareTransport<T extends Transport>(transport: T): SharedTransport<T> {
  assertNoOptions("share a transport", arguments[1]);
  const guarded = guardedTransport(transport, (method, error) => {
    const message = `the transport's ${method}() failed`;
    logtape().error(message, { error });
    lastResort("error", message, { error });
  });
  const protocols = new Protocols(Object.assign(guarded, inheritRouteGuard(transport)), {
    names: false,
    closesWithLast: true,
  });
  const gossip = protocols.unnamed("gossip");
  return Object.freeze({
    // Members outside the `Transport` interface are forwarded to the underlying transport.
    gossip: new Proxy(transport, {
      get(target, name): unknown {
        const owner = name in gossip ? gossip : target;
        const value: unknown = Reflect.get(owner, name, owner);
        return typeof value === "function" ? value.bind(owner) : value;
      },
    }),
    raft: protocols.unnamed("raft"),
    reopenRaft: () => protocols.unnamed("raft"),
  });
}
