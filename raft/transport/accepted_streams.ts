/**
 * Inbound streams from peers.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Conn } from "../../transport/transport.ts";
import type { Index, NodeId } from "../core/entry.ts";
import type { Message, SnapshotMessage } from "../core/message.ts";
import {
  decodeHello,
  encodeHelloReply,
  type Hello,
  type HelloReply,
  replyToHello,
} from "../wire/hello.ts";
import { decodeMessage } from "../wire/messages_codec.ts";
import { decodeForwarded, type Forwarded, isForwarded } from "../wire/proposal_codec.ts";
import { FrameReader } from "./frames.ts";
import type { OpenStream } from "./open_stream.ts";
import {
  receiveSnapshot,
  type SnapshotDestination,
  type SnapshotTimeouts,
} from "./snapshot_stream.ts";

/** Handlers for inbound traffic. They must not throw. */
export interface RaftTransportHandlers {
  /** Receives a Raft message. */
  message(message: Message): void;
  /** Receives a forwarded proposal or its rejection. */
  forwarded(from: NodeId, forwarded: Forwarded): void;
  /** Chooses the destination of an incoming snapshot. */
  snapshot(message: SnapshotMessage): Promise<SnapshotDestination>;
  /** Called when a received snapshot is durable. */
  snapshotReceived(message: SnapshotMessage): void;
  /** Reports an unreachable peer. */
  unreachable(node: NodeId, error: unknown): void;
  /** Reports a rejection: `hello`, `storage`, `decode`, `stream`, `busy`, or a peer's reason. */
  refused(reason: string, detail: string): void;
  /**
   * Verifies a peer's storage ID before any of its messages is accepted. Resolves to a rejection
   * reason or `undefined`.
   *
   * @throws {Error} When verification is currently impossible.
   */
  admit?(id: NodeId, storage: string, address?: string): Promise<string | undefined>;
  /**
   * Returns this node's latest configuration index if it considers itself a member, otherwise 0.
   */
  memberAsOf?(): Index;
  /** Returns a rejection message if the peer has been removed since `asOf`. */
  removal?(id: NodeId, asOf: Index): string | undefined;
  /**
   * Whether the write backlog requires dropping appends. Streams are still read, since an unread
   * one would exhaust the HTTP/2 session window and block heartbeats.
   */
  full?(): boolean;
}

/** Options of {@link AcceptedStreams}. */
export interface AcceptedStreamsOptions extends SnapshotTimeouts {
  readonly cluster: string;
  readonly id: NodeId;
  readonly storage: string;
  readonly bootstrapChecksum: number;
  readonly handlers: RaftTransportHandlers;
  readonly helloTimeoutMs: number;
  readonly maxEntryBytes: number;
  /** The current stream limit. */
  readonly maxStreams: () => number;
  /** Receives a peer's advertised address. */
  readonly onAdvertised: (from: NodeId, address: string) => void;
  readonly counts: {
    framesReceived: number;
    appendsDropped: number;
    snapshotBytesReceived: number;
  };
  readonly clock: Clock;
}

/** Validates the handshake of each inbound stream and dispatches its frames. */
export class AcceptedStreams {
  readonly #options: AcceptedStreamsOptions;
  readonly #open = new Set<Conn>();
  /** Keyed by lane and sender. A peer's new stream replaces its previous one on that lane. */
  readonly #lanes = new Map<string, { readonly conn: Conn; readonly hello: Hello }>();
  #closed = false;

  constructor(options: AcceptedStreamsOptions) {
    this.#options = options;
  }

  /** The number of open streams. */
  get size(): number {
    return this.#open.size;
  }

  /** Yields each connected peer and its storage ID. */
  *storages(): Generator<readonly [NodeId, string]> {
    for (const { hello } of this.#lanes.values()) yield [hello.from, hello.storage];
  }

  /**
   * Aborts a removed member's streams, which would count against the limit forever if its host is
   * gone.
   */
  forget(from: NodeId): void {
    for (const { conn, hello } of [...this.#lanes.values()]) {
      if (hello.from === from) conn.abort(new Error("The member left the group"));
    }
  }

  /** Takes ownership of a connection and reads it to the end. */
  async accept(conn: Conn): Promise<void> {
    if (this.#closed) return conn.abort();
    const { handlers } = this.#options;
    this.#open.add(conn);
    try {
      const accepted = await this.#handshake(conn);
      if (accepted === undefined) return;
      await this.#read(accepted.hello, accepted.stream);
    } catch (error) {
      conn.abort(error);
      if (!this.#closed && (error as Error)?.name !== "ConnResetError") {
        handlers.refused(
          (error as Error)?.name === "DecodeError" ? "decode" : "stream",
          String((error as Error)?.message ?? error),
        );
      }
    } finally {
      this.#open.delete(conn);
      for (const [lane, current] of this.#lanes) {
        if (current.conn === conn) this.#lanes.delete(lane);
      }
    }
  }

  /** Resets all streams. */
  close(): void {
    this.#closed = true;
    for (const conn of [...this.#open]) conn.abort(new Error("The transport is closed"));
  }

  async #handshake(conn: Conn): Promise<{ hello: Hello; stream: OpenStream } | undefined> {
    const { handlers, maxEntryBytes, maxStreams } = this.#options;
    conn.setReadDeadline(this.#options.helloTimeoutMs);
    const reader = new FrameReader(conn, { maxBodyBytes: maxEntryBytes + 16 * 1024 * 1024 });
    const frame = await reader.next();
    if (frame === undefined) throw new Error("The peer closed the stream before the handshake");
    const hello = decodeHello(frame);
    let reply: HelloReply = replyToHello(hello, this.#options);
    const limit = maxStreams();
    if (reply.ok && this.#open.size > limit) {
      reply = { ok: false, reason: "busy", detail: `More than ${limit} streams are open` };
    }
    if (reply.ok) {
      const detail = await handlers.admit?.(hello.from, hello.storage, hello.address);
      if (detail !== undefined) reply = { ok: false, reason: "storage", detail };
    }
    if (reply.ok) {
      const detail = handlers.removal?.(hello.from, hello.memberAsOf);
      if (detail !== undefined) reply = { ok: false, reason: "removed", detail };
    }
    await conn.write(encodeHelloReply(reply));
    conn.setReadDeadline(undefined);
    if (!reply.ok) {
      handlers.refused(
        reply.reason === "storage" ? "storage" : "hello",
        `${hello.from} at ${hello.address}: ${reply.detail}`,
      );
      await conn.close();
      return undefined;
    }
    this.#options.onAdvertised(hello.from, hello.address);
    const { version } = reply;
    return { hello, stream: { conn, reader, version, storage: hello.storage } };
  }

  async #read(hello: Hello, stream: OpenStream): Promise<void> {
    const { from, lane } = hello;
    const { id, handlers, maxEntryBytes, counts } = this.#options;
    const { conn, reader, version } = stream;
    const key = `${lane} ${from}`;
    this.#lanes.get(key)?.conn.abort(new Error("The member opened another stream"));
    this.#lanes.set(key, { conn, hello });
    if (lane === "snapshot") {
      const failure = await receiveSnapshot(stream, {
        ...this.#options,
        from,
        to: id,
        begin: (message) => handlers.snapshot(message),
        onDurable: (message) => handlers.snapshotReceived(message),
        onReceived: (bytes) => counts.snapshotBytesReceived += bytes,
      });
      if (failure !== undefined && !this.#closed) handlers.refused("snapshot", failure.message);
      return;
    }
    const options = { from, to: id, version, maxEntryBytes };
    for (;;) {
      const frames = await reader.batch();
      if (frames === undefined) break;
      for (const frame of frames) {
        if (this.#closed) return;
        counts.framesReceived++;
        if (isForwarded(frame)) handlers.forwarded(from, decodeForwarded(frame, version));
        else {
          const message = decodeMessage(frame, options);
          if (message.type === "snapshot") {
            throw new Error("A snapshot message arrived outside a snapshot stream");
          }
          if (message.type === "append" && message.entries.length > 0 && handlers.full?.()) {
            counts.appendsDropped++;
          } else handlers.message(message);
        }
      }
    }
    await conn.close();
  }
}
