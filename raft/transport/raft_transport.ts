/**
 * Raft's peer transport: three kinds of streams over one {@link Transport}.
 *
 * ```txt
 * control   heartbeats, votes, all replies       never waits behind anything large
 * append    entries, commands handed on          bounded by bytes
 * snapshot  one snapshot a stream                 rate limited, resumed where it broke off
 * ```
 *
 * Every stream goes one way, is opened by its sender and begins with a hello: cluster, sender, receiver, versions, storage. One that does
 * not match is refused before anything else is looked at.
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

export type { RaftTransportHandlers } from "./accepted_streams.ts";
export type { SnapshotIntake } from "./snapshot_stream.ts";
export { defaultTransportLimits, HelloRefusedError, type RaftTransportLimits };

/** Options of {@link RaftTransport}. */
export interface RaftTransportOptions {
  /** Moves the bytes. Closed with this. */
  readonly transport: Transport;
  readonly clock: Clock;
  /** Spreads reconnections. */
  readonly random: Prng;
  /** Name of the group; streams of others are refused. */
  readonly cluster: string;
  /** The local node ID. */
  readonly id: NodeId;
  /** The local advertised address. */
  readonly address: string;
  /** Which storage it has; see {@link RaftTransportHandlers.admit}. @default {""} */
  readonly storage?: string;
  /** Addresses advertised to a previous incarnation of this node. */
  readonly announced?: Iterable<readonly [NodeId, string]>;
  /** User-supplied fallback addresses. */
  readonly given?: Iterable<readonly [NodeId, string]>;
  /** The first log entry's checksum. Peers with another are rejected. @default {0: unknown} */
  readonly founding?: number;
  readonly handlers: RaftTransportHandlers;
  /** Schedules a later event loop turn. If absent, commit notifications are never delayed. */
  readonly defer?: (callback: () => void) => void;
  readonly limits?: RaftTransportLimits;
}

/** Counts since creation, and gauges. */
export interface RaftTransportStats {
  /** Frames written to streams. */
  readonly framesSent: number;
  /** Their bytes. */
  readonly bytesSent: number;
  /** Frames that were dropped: queue full, no stream, or lost with one. */
  readonly framesDropped: number;
  /** Streams opened to members. */
  readonly streamsOpened: number;
  /** Streams that broke, or could not be opened. */
  readonly streamsFailed: number;
  /** Frames received. */
  readonly framesReceived: number;
  /** Received appends dropped because of the local write backlog. */
  readonly appendsDropped: number;
  /** Bytes of snapshots sent. */
  readonly snapshotBytesSent: number;
  /** Bytes of snapshots received. */
  readonly snapshotBytesReceived: number;
  /** Bytes that wait for all members, now. */
  readonly queuedBytes: number;
  /** Accepted streams open now. */
  readonly streamsAccepted: number;
}

/** The idle timeout of lanes to former members. */
const FORGET_AFTER_MS = 30_000;

/** Control, append and snapshot. */
const STREAMS_A_MEMBER = 3;

/** Bounds tracked non-members, since any peer can invent IDs. */
const MAX_STRANGERS = 1_024;

interface Peer {
  readonly control: Lane;
  readonly append: Lane;
  /** The reason that the last attempt to open a stream failed. */
  failure?: string | undefined;
}

/** Sends and receives for one node. */
export class RaftTransport {
  readonly #options: RaftTransportOptions;
  readonly #limits: Required<RaftTransportLimits>;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #addresses: AddressBook;
  readonly #entries = new EntriesEncoder();
  readonly #held: HeldAppends | undefined;
  readonly #accepted: AcceptedStreams;
  readonly #life = new AbortController();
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

  /** Creates a transport that does not take anything yet. */
  constructor(options: RaftTransportOptions) {
    this.#options = options;
    this.#addresses = new AddressBook(options.announced ?? [], options.given ?? []);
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
      founding: options.founding ?? 0,
      handlers: options.handlers,
      clock: options.clock,
      counts: this.#counts,
      helloTimeoutMs: limits.openTimeoutMs,
      maxEntryBytes: limits.maxEntryBytes,
      maxStreams: () => {
        const { members } = this.#addresses;
        const others = members.size - (members.has(options.id) ? 1 : 0);
        return limits.maxStreams + STREAMS_A_MEMBER * others;
      },
      silenceTimeoutMs: limits.snapshotSilenceTimeoutMs,
      installTimeoutMs: limits.snapshotInstallTimeoutMs,
      heard: (from, address) => this.#addresses.announced(from, address),
    });
  }

  /** Counts and gauges. */
  get stats(): RaftTransportStats {
    let queuedBytes = 0;
    for (const { control, append } of this.#peers.values()) {
      queuedBytes += control.queuedBytes + append.queuedBytes;
    }
    return Object.freeze({ ...this.#counts, queuedBytes, streamsAccepted: this.#accepted.size });
  }

  /** Begins to take what arrives. @throws {Error} When the transport below cannot serve. */
  serve(): void {
    this.#options.transport.serve({
      packet: () => {},
      connection: (conn) => this.#accepted.accept(conn),
    });
  }

  /**
   * Sets the members' addresses. Non-members are dropped once idle.
   *
   * @param near The members to connect to eagerly. Defaults to all.
   */
  members(
    addresses: ReadonlyMap<NodeId, string>,
    near: Iterable<NodeId> = addresses.keys(),
  ): void {
    const now = this.#options.clock.now();
    const before = new Map([...this.#peers.keys()].map((id) => [id, this.#addresses.of(id)]));
    this.#addresses.configure(addresses);
    for (const [id, { control, append }] of this.#peers) {
      const moved = addresses.has(id) && this.#addresses.of(id) !== before.get(id);
      const usedAt = Math.max(control.usedAt, append.usedAt);
      const left = !addresses.has(id) && now - usedAt >= FORGET_AFTER_MS;
      if (left) this.#accepted.forget(id);
      if (moved || left) this.#forget(id);
    }
    for (const id of near) {
      if (id === this.#options.id) continue;
      const { control, append } = this.#peer(id);
      control.warm();
      append.warm();
    }
  }

  /** Members and others that streams are open from or to, each with its storage. */
  *storages(): Generator<readonly [NodeId, string]> {
    yield* this.#accepted.storages();
    for (const [id, { control, append }] of this.#peers) {
      const storage = control.storage ?? append.storage;
      if (storage !== undefined) yield [id, storage];
    }
  }

  /** Sends a message with best-effort delivery. */
  send(message: Message): void {
    if (this.#life.signal.aborted) return;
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
    if (this.#life.signal.aborted) return;
    const peer = this.#peer(to);
    const lane = forwarded.type === "propose" ? peer.append : peer.control;
    lane.send(encodeForwarded(forwarded, lane.version));
  }

  /**
   * Sends a snapshot on a stream of its own. Resolves once the receiver holds it durably.
   *
   * @throws {Error} When it does not.
   */
  async sendSnapshot(
    message: SnapshotMessage,
    read: (offset: number) => Promise<SnapshotSource>,
  ): Promise<void> {
    const { signal } = this.#life;
    signal.throwIfAborted();
    const life = new AbortController(); // the transport's signal would retain every stream
    const stop = () => life.abort(signal.reason);
    signal.addEventListener("abort", stop, { once: true });
    try {
      const stream = await this.#open(message.to, "snapshot", life.signal);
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

  /** Stops: resets every stream and closes the transport below. Idempotent. */
  async close(): Promise<void> {
    if (!this.#life.signal.aborted) {
      this.#life.abort(new Error("The transport is closed"));
      for (const { control, append } of this.#peers.values()) {
        control.close();
        append.close();
      }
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
      if (this.#peers.size >= members.size + MAX_STRANGERS) {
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
        if (this.#life.signal.aborted) return;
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
      if (isElsewhere(error) && !signal.aborted) this.#addresses.missed(to, known);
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

  /** Whether a node answers at an address. */
  async finds(to: NodeId, address: string, signal?: AbortSignal): Promise<boolean> {
    try {
      const { conn } = await this.#openAt(address, {
        to,
        lane: "control",
        signal: signal ?? this.#life.signal,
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
    const { storage = "", founding = 0 } = this.#options;
    return openStream({
      transport,
      clock,
      cluster,
      from: id,
      ownAddress: address,
      to,
      address: at,
      lane,
      storage,
      founding,
      memberAsOf: handlers.memberAsOf?.() ?? 0,
      admit: (peer, found) => handlers.admit?.(peer, found) ?? Promise.resolve(undefined),
      timeoutMs: this.#limits.openTimeoutMs,
      signal,
    });
  }
}

/** Whether a member may be at another address than where it was looked for. */
function isElsewhere(error: unknown): boolean {
  return !(error instanceof HelloRefusedError) ||
    ["wrongNode", "cluster", "storage"].includes(error.reason);
}
