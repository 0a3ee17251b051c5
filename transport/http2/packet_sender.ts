/**
 * Sends queued packets with one POST at a time per address, which preserves order and isolates
 * stalled peers.
 *
 * @module
 */
import type { Counters } from "../_counters.ts";
import { PacketQueue } from "../_packet_queue.ts";
import { joined } from "../../kit/pure/joined.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import { encodeFrame, payloadBytes } from "../frame.ts";
import type { Negotiator } from "../http1/negotiator.ts";
import { mayLackHttp2 } from "./connect_failure.ts";
import type { ResolvedHttp2Options } from "./options.ts";
import type { PacketRequest } from "./client.ts";
import { MESSAGE_PATH } from "./protocol.ts";
import type { Session } from "./session.ts";
import type { SessionPool } from "./session_pool.ts";

/** Options of {@link PacketSender}. */
export interface PacketSenderOptions {
  readonly pool: SessionPool;
  readonly negotiator: Negotiator;
  readonly counters: Counters;
  readonly options: ResolvedHttp2Options;
}

/** The outgoing half of the packet service. */
export class PacketSender {
  readonly #pool: SessionPool;
  readonly #negotiator: Negotiator;
  readonly #counters: Counters;
  readonly #options: ResolvedHttp2Options;
  readonly #queue: PacketQueue;
  /** Addresses with a loop in progress. */
  readonly #sending = new Set<string>();
  #closed = false;

  constructor({ pool, negotiator, counters, options }: PacketSenderOptions) {
    this.#pool = pool;
    this.#negotiator = negotiator;
    this.#counters = counters;
    this.#options = options;
    this.#queue = new PacketQueue({
      maxPackets: options.maxQueuedPackets,
      maxBytes: options.maxQueuedBytes,
    });
  }

  /** The number of queued packets. */
  get queued(): number {
    return this.#queue.size;
  }

  /** Queues a copy of the packet. */
  send(to: string, packet: Uint8Array, replaces: string | undefined): void {
    if (this.#closed) return;
    const { dropped, replaced } = this.#queue.push(to, encodeFrame(packet), replaces);
    this.#counters.packetsDropped += dropped;
    if (replaced) this.#counters.packetsReplaced++;
    if (this.#sending.has(to) || !this.#queue.has(to)) return;
    this.#sending.add(to);
    // Deferred so that one turn's packets for an address share a request.
    queueMicrotask(() => void this.#drain(to));
  }

  /** Drops the queued packets and ignores later ones. */
  close(): void {
    this.#closed = true;
    this.#counters.packetsDropped += this.#queue.clear();
  }

  async #drain(to: string): Promise<void> {
    while (this.#queue.has(to) && !this.#closed) {
      let session: Session | undefined;
      try {
        if (!this.#negotiator.needsHttp1(to)) {
          session = await this.#pool.acquire(to, { respectBackoff: true });
        }
      } catch (error) {
        if (!mayLackHttp2(error)) this.#failed(this.#queue.take(to, Infinity, Infinity));
      }
      const frames = this.#queue.take(
        to,
        this.#options.maxBatchPackets,
        this.#options.maxBatchBytes,
      );
      if (frames.length > 0) await this.#deliver(to, session, frames);
    }
    this.#sending.delete(to);
  }

  async #deliver(
    to: string,
    session: Session | undefined,
    frames: readonly Uint8Array[],
  ): Promise<void> {
    const body = joined(frames);
    let outcome = session === undefined ? "noHttp2" : await this.#post(session, body);
    if (outcome === "refused" && !this.#closed) {
      try {
        outcome = await this.#post(await this.#pool.acquire(to, { respectBackoff: true }), body);
      } catch {
        outcome = "failed";
      }
    }
    if (outcome === "noHttp2" && await this.#negotiator.sendHttp1(to, body)) outcome = "delivered";
    if (outcome !== "delivered") return this.#failed(frames);
    this.#counters.packetsSent += frames.length;
    for (const frame of frames) this.#counters.bytesSent += payloadBytes(frame);
  }

  #failed(frames: readonly Uint8Array[]): void {
    this.#counters.packetsFailed += frames.length;
    for (const frame of frames) this.#counters.bytesFailed += payloadBytes(frame);
  }

  /** Sends one POST. Resolves when its stream closes or times out, and never rejects. */
  async #post(
    session: Session,
    body: Uint8Array,
  ): Promise<"delivered" | "refused" | "noHttp2" | "failed"> {
    let posted: PacketRequest;
    try {
      posted = session.post(MESSAGE_PATH, body);
    } catch {
      return session.hasResponded ? "refused" : "noHttp2";
    }
    const late = Promise.withResolvers<undefined>();
    const timer = timeout(this.#options.packetTimeoutMs, () => {
      late.resolve(undefined); // first, or the cancelled result would look like a hang-up
      posted.cancel();
      session.ping();
    });
    const result = await Promise.race([posted.result, late.promise]);
    clearTimeout(timer);
    if (result === undefined) return "failed";
    const { status, refused, unsent, connectError } = result;
    if (status === 200) return "delivered";
    if (refused && session.hasResponded || unsent) return "refused";
    if (connectError !== undefined) return mayLackHttp2(connectError) ? "noHttp2" : "failed";
    const hasHungUp = !session.hasResponded && session.timedOutAfterMs === undefined;
    return status === 505 || hasHungUp ? "noHttp2" : "failed";
  }
}
