import type { MemberContext } from "../../coordination/member_context.ts";
import type { Connection } from "../../transport/rpc/connection.ts";
import { jsonCodec } from "../../transport/rpc/encoding.ts";
import type { Method } from "../../transport/rpc/method.ts";
import { type Link, RemoteLink } from "./link.ts";

/** A large message travels in parts, each of which shows that the peer is alive. */
const MAX_PART_BYTES = 256 * 1024;

/** Carries encoded messages, in both directions. */
const MESSAGES: Method<Uint8Array, null> = {
  name: "objects",
  lane: "objects",
  request: { write: (writer, bytes) => writer.bytes(bytes), read: (reader) => reader.bytes() },
  response: jsonCodec(),
};

/** A link lives as long as its connection, whose end tells both sides that messages may be lost. */
class RpcLink extends RemoteLink {
  readonly #connection: Connection;

  constructor(context: MemberContext, connection: Connection) {
    super(context);
    this.#connection = connection;
    connection.isPinned = true;
    connection.closeListeners.add((cause) => this.end(cause));
  }

  protected get isBacklogged(): boolean {
    return this.#connection.isBacklogged;
  }

  protected write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += MAX_PART_BYTES) {
      this.#connection.call(
        MESSAGES,
        bytes.length > MAX_PART_BYTES ? bytes.subarray(at, at + MAX_PART_BYTES) : bytes,
      );
    }
  }

  protected release(): void {
    this.#connection.close();
  }
}

/** Accepts the links of other members' gateways. Returns a function that opens one to an owner. */
export function serveLinks(
  context: MemberContext,
  accept: (link: Link) => void,
): (addr: string) => Link {
  const links = new WeakMap<Connection, RpcLink>();
  const open = (connection: Connection) =>
    links.set(connection, new RpcLink(context, connection)).get(connection)!;
  context.rpc.serve(MESSAGES, (bytes, { connection }) => {
    if (!links.has(connection)) accept(open(connection));
    links.get(connection)!.receive(bytes);
  });
  return (addr) => open(context.rpc.connect(addr, MESSAGES.lane));
}
