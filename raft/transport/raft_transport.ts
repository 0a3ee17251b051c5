/**
 * Raft's peer transport: three kinds of streams over one {@link Transport}.
 *
 * ```txt
 * control   heartbeats, votes, all replies   never queued behind bulk data
 * append    entries, forwarded proposals     bounded in bytes
 * snapshot  one snapshot per stream          rate limited and resumable
 * ```
 *
 * Each stream is one-way and opened by its sender. It starts with a handshake (`Hello`) carrying the
 * cluster, sender, receiver, versions and storage ID. A mismatch rejects the stream before any
 * message is decoded.
 *
 * @module
 */
import type { Prng } from "../../kit/pure/prng.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Transport } from "../../transport/transport.ts";
import type { NodeId } from "../core/entry.ts";
import type { SnapshotSource } from "../log_store.ts";
import type { Message, SnapshotMessage } from "../core/message.ts";
import { AddressBook } from "./address_book.ts";
import { AcceptedStreams, type RaftTransportHandlers } from "./accepted_streams.ts";
import { HeldAppends } from "./held_appends.ts";
import { Lane } from "./lane.ts";
import { HelloRefusedError, type OpenStream, openStream } from "./open_stream.ts";
import { defaultTransportLimits, type RaftTransportLimits } from "./limits.ts";
import { sendSnapshot } from "./snapshot_stream.ts";
import { EntriesEncoder } from "../wire/entries_codec.ts";
import type { Lane as LaneName } from "../wire/hello.ts";
import { encodeMessage } from "../wire/messages_codec.ts";
import { encodeForwarded, type Forwarded } from "../wire/proposal_codec.ts";
import type { RaftTransportStats } from "./stats.ts";

export type { RaftTransportHandlers } from "./accepted_streams.ts";
export type { SnapshotDestination } from "./snapshot_stream.ts";
export {
  defaultTransportLimits,
  HelloRefusedError,
  type RaftTransportLimits,
  type RaftTransportStats,
};

/** Options of {@link RaftTransport}. */
export interface RaftTransportOptions {
  /** The underlying transport, which is closed with this one. */
  readonly transport: Transport;
  readonly clock: Clock;
  /** Adds jitter to the reconnect backoff. */
  readonly random: Prng;
  /** The group's name. Streams from other groups are rejected. */
  readonly cluster: string;
  /** The local node ID. */
  readonly id: NodeId;
  /** The local advertised address. */
  readonly address: string;
  /** The local storage ID; see {@link RaftTransportHandlers.admit}. @default {""} */
  readonly storage?: string;
  /** Addresses advertised to a previous incarnation of this node. */
  readonly announced?: Iterable<readonly [NodeId, string]>;
  /** User-supplied fallback addresses. */
  readonly fallbacks?: Iterable<readonly [NodeId, string]>;
  /** The first log entry's checksum. Peers with another are rejected. @default {0: unknown} */
  readonly bootstrapChecksum?: number;
  readonly handlers: RaftTransportHandlers;
  /** Schedules a later event loop turn. If absent, commit notifications are never delayed. */
  readonly defer?: (callback: () => void) => void;
  readonly limits?: RaftTransportLimits;
}

/** The idle timeout of lanes to former members. */
const FORMER_MEMBER_IDLE_MS = 30_000;

/** Control, append and snapshot. */
const STREAMS_PER_MEMBER = 3;

/** Bounds tracked non-members, since any peer can invent IDs. */
const MAX_NON_MEMBERS = 1_024;

interface Peer {
  readonly control: Lane;
  readonly append: Lane;
  /** The reason that the last attempt to open a stream failed. */
  failure?: string | undefined;
}

/** Sends and receives one node's Raft traffic. */
export class RaftTransport {
  readonly #options: RaftTransportOptions;
  readonly #limits: Required<RaftTransportLimits>;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #addresses: AddressBook;
  readonly #entries = new EntriesEncoder();
  readonly #held: HeldAppends | undefined;
  readonly #accepted: AcceptedStreams;
  readonly #controller = new AbortController();
  #cancelDrop: (() => void) | undefined;
  readonly #counts = {
    framesSent: 0,
    bytesSent: 0,
    framesDropped: 0,
    streamsOpened: 0,
    streamsFailed: 0,
    framesReceived: 0,
    appendsDropped: 0,
    snapshotBytesSent: 0,
    snapshotBytesReceived: 0,
  };

  /** Inbound streams are accepted only after {@link serve}. */
  constructor(options: RaftTransportOptions) {
    this.#options = options;
    this.#addresses = new AddressBook(options.announced ?? [], options.fallbacks ?? []);
    this.#limits = { ...defaultTransportLimits, ...options.limits };
    const limits = this.#limits;
    if (options.defer !== undefined) {
      this.#held = new HeldAppends({
        defer: options.defer,
        send: (message) => this.#send(message),
      });
    }
    this.#accepted = new AcceptedStreams({
      cluster: options.cluster,
      id: options.id,
      storage: options.storage ?? "",
      bootstrapChecksum: options.bootstrapChecksum ?? 0,
      handlers: options.handlers,
      clock: options.clock,
      counts: this.#counts,
      helloTimeoutMs: limits.openTimeoutMs,
      maxEntryBytes: limits.maxEntryBytes,
      maxStreams: () => {
        const { members } = this.#addresses;
        const others = members.size - (members.has(options.id) ? 1 : 0);
        return limits.maxStreams + STREAMS_PER_MEMBER * others;
      },
      silenceTimeoutMs: limits.snapshotSilenceTimeoutMs,
      installTimeoutMs: limits.snapshotInstallTimeoutMs,
      onAdvertised: (from, address) => this.#addresses.announced(from, address),
    });
  }

  get stats(): RaftTransportStats {
    let queuedBytes = 0;
    for (const { control, append } of this.#peers.values()) {
      queuedBytes += control.queuedBytes + append.queuedBytes;
    }
    return Object.freeze({ ...this.#counts, queuedBytes, streamsAccepted: this.#accepted.size });
  }

  /** Starts accepting streams. @throws {Error} When the underlying transport cannot serve. */
  serve(): void {
    this.#options.transport.serve({
      packet: () => {},
      connection: (conn) => this.#accepted.accept(conn),
    });
  }

  /**
   * Sets the members' addresses. Non-members are dropped once idle.
   *
   * @param eager The members to connect to eagerly. Defaults to all.
   */
  members(
    addresses: ReadonlyMap<NodeId, string>,
    eager: Iterable<NodeId> = addresses.keys(),
  ): void {
    const before = new Map([...this.#peers.keys()].map((id) => [id, this.#addresses.of(id)]));
    this.#addresses.configure(addresses);
    for (const [id, address] of before) {
      if (addresses.has(id) && this.#addresses.of(id) !== address) this.#forget(id);
    }
    this.#dropFormerMembers();
    for (const id of eager) {
      if (id === this.#options.id) continue;
      const { control, append } = this.#peer(id);
      control.warm();
      append.warm();
    }
  }

  /** Drops the idle non-members, and sets a timer for the others. */
  #dropFormerMembers(): void {
    const { clock } = this.#options;
    this.#cancelDrop?.();
    let remains = false;
    for (const [id, { control, append }] of this.#peers) {
      if (this.#addresses.members.has(id)) continue;
      if (clock.now() - Math.max(control.usedAt, append.usedAt) < FORMER_MEMBER_IDLE_MS) {
        remains = true;
        continue;
      }
      this.#accepted.forget(id);
      this.#addresses.forget(id);
      this.#forget(id);
    }
    if (!remains || this.#controller.signal.aborted) return;
    this.#cancelDrop = clock.setTimer(FORMER_MEMBER_IDLE_MS, () => this.#dropFormerMembers());
  }

  /** Yields each peer with an inbound or outbound stream, and its storage ID. */
  *storages(): Generator<readonly [NodeId, string]> {
    yield* this.#accepted.storages();
    for (const [id, { control, append }] of this.#peers) {
      const storage = control.storage ?? append.storage;
      if (storage !== undefined) yield [id, storage];
    }
  }

  /** Sends a message with best-effort delivery. */
  send(message: Message): void {
    if (this.#controller.signal.aborted) return;
    if (message.type === "append" && this.#held !== undefined) this.#held.push(message);
    else this.#send(message);
  }

  #send(message: Message): void {
    const peer = this.#peer(message.to);
    const lane = message.type === "append" ? peer.append : peer.control;
    lane.send(encodeMessage(message, { version: lane.version, entries: this.#entries }));
  }

  /** Sends a forwarded proposal or its rejection with best-effort delivery. */
  forward(to: NodeId, forwarded: Forwarded): void {
    if (this.#controller.signal.aborted) return;
    const peer = this.#peer(to);
    const lane = forwarded.type === "propose" ? peer.append : peer.control;
    lane.send(encodeForwarded(forwarded, lane.version));
  }

  /**
   * Sends a snapshot on a dedicated stream. Resolves once it is durable on the receiver.
   *
   * @throws {Error} When the transfer fails.
   */
  async sendSnapshot(
    message: SnapshotMessage,
    read: (offset: number) => Promise<SnapshotSource>,
  ): Promise<void> {
    const { signal } = this.#controller;
    signal.throwIfAborted();
    const controller = new AbortController(); // the transport's signal would retain every stream
    const stop = () => controller.abort(signal.reason);
    signal.addEventListener("abort", stop, { once: true });
    try {
      const stream = await this.#open(message.to, "snapshot", controller.signal);
      await sendSnapshot(stream, {
        clock: this.#options.clock,
        message,
        read,
        silenceTimeoutMs: this.#limits.snapshotSilenceTimeoutMs,
        installTimeoutMs: this.#limits.snapshotInstallTimeoutMs,
        maxBytesPerSecond: this.#limits.maxSnapshotBytesPerSecond,
        onSent: (bytes) => this.#counts.snapshotBytesSent += bytes,
      });
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  /** Resets every stream and closes the underlying transport. Idempotent. */
  async close(): Promise<void> {
    if (!this.#controller.signal.aborted) {
      this.#controller.abort(new Error("The transport is closed"));
      for (const { control, append } of this.#peers.values()) {
        control.close();
        append.close();
      }
      this.#cancelDrop?.();
      this.#held?.clear();
      this.#entries.clear();
      this.#accepted.close();
    }
    await this.#options.transport.close();
  }

  #peer(id: NodeId): Peer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      const { members } = this.#addresses;
      if (this.#peers.size >= members.size + MAX_NON_MEMBERS) {
        for (const known of this.#peers.keys()) {
          if (members.has(known)) continue;
          this.#forget(known);
          break;
        }
      }
      peer = {
        control: this.#lane(id, "control", this.#limits.maxControlBytes),
        append: this.#lane(id, "append", this.#limits.maxAppendBytes),
      };
      this.#peers.set(id, peer);
    }
    return peer;
  }

  #forget(id: NodeId): void {
    const { control, append } = this.#peers.get(id)!;
    control.close();
    append.close();
    this.#peers.delete(id);
  }

  #lane(id: NodeId, lane: LaneName, maxQueuedBytes: number): Lane {
    const { clock, random, handlers } = this.#options;
    return new Lane({
      clock,
      random,
      counts: this.#counts,
      maxQueuedBytes,
      writeTimeoutMs: this.#limits.writeTimeoutMs,
      minBackoffMs: this.#limits.minBackoffMs,
      maxBackoffMs: this.#limits.maxBackoffMs,
      open: (signal) => this.#open(id, lane, signal),
      failed: (error) => {
        if (this.#controller.signal.aborted) return;
        if (error instanceof HelloRefusedError) handlers.refused(error.reason, error.message);
        handlers.unreachable(id, error);
      },
    });
  }

  async #open(to: NodeId, lane: LaneName, signal: AbortSignal): Promise<OpenStream> {
    const known = this.#addresses.of(to);
    if (known === undefined) throw new Error(`No address is known for ${to}`);
    try {
      const stream = await this.#openAt(known, { to, lane, signal });
      this.#setFailure(to, undefined);
      return stream;
    } catch (error) {
      if (!signal.aborted && error instanceof Error) this.#setFailure(to, error.message);
      if (mayHaveMoved(error) && !signal.aborted) this.#addresses.dialFailed(to, known);
      throw error;
    }
  }

  #setFailure(id: NodeId, failure: string | undefined): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.failure = failure;
  }

  /** The peers whose last stream could not be opened, with the reason. */
  get unreachable(): Readonly<Record<NodeId, string>> {
    const failures: [NodeId, string][] = [];
    for (const [id, { failure }] of this.#peers) if (failure) failures.push([id, failure]);
    return Object.freeze(Object.fromEntries(failures));
  }

  /** Adds a fallback address for a node. */
  suggest(id: NodeId, address: string): void {
    this.#addresses.announced(id, address);
  }

  /** Returns whether a node completes a handshake at `address`. */
  async probe(to: NodeId, address: string, signal?: AbortSignal): Promise<boolean> {
    try {
      const { conn } = await this.#openAt(address, {
        to,
        lane: "control",
        signal: signal ?? this.#controller.signal,
      });
      await conn.close();
      return true;
    } catch {
      return false;
    }
  }

  #openAt(
    at: string,
    { to, lane, signal }: {
      readonly to: NodeId;
      readonly lane: LaneName;
      readonly signal: AbortSignal;
    },
  ): Promise<OpenStream> {
    const { transport, clock, cluster, id, address, handlers } = this.#options;
    const { storage = "", bootstrapChecksum = 0 } = this.#options;
    return openStream({
      transport,
      clock,
      cluster,
      from: id,
      localAddress: address,
      to,
      address: at,
      lane,
      storage,
      bootstrapChecksum,
      memberAsOf: handlers.memberAsOf?.() ?? 0,
      admit: (peer, storageId) => handlers.admit?.(peer, storageId) ?? Promise.resolve(undefined),
      timeoutMs: this.#limits.openTimeoutMs,
      signal,
    });
  }
}

/** Whether a dial error suggests trying the member's next address. */
function mayHaveMoved(error: unknown): boolean {
  return !(error instanceof HelloRefusedError) ||
    ["wrongNode", "cluster", "storage"].includes(error.reason);
}
