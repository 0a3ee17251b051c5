import type { Address } from "../../strategy.ts";
import { parseAddress } from "../../swim/members/address.ts";
import type { DigestEntry, StreamMessage } from "../messages.ts";
import { LEFT_KEY } from "../state/model.ts";
import { REJECT_CLUSTER, REJECT_LEAVING, REJECT_OVERLOADED, REJECT_PARTIAL } from "../messages.ts";
import { applyDelta, compare, countEntries, type Parts, prefixOf } from "../parts.ts";
import type { ExchangeResult } from "../stats.ts";
import { leaveOf, replyOf, requestOf } from "./stream_messages.ts";
import { decodeStream, encodeStream } from "../wire/codec.ts";
import { DecodeError } from "../wire/decode_error.ts";

/** Maximum concurrent inbound joins and syncs. */
const MAX_INBOUND = 16;
/** Retry delay sent to peers above that limit. */
const RETRY_MS = 1000;
/** Maximum concurrent outbound syncs. */
const MAX_SYNCS = 2;

/** The result of an outbound exchange. */
export type StreamResult =
  /** Node `id` responded. It is empty if the receiver of a leave is leaving too. */
  | { readonly type: "answered"; readonly id: string }
  /** The address belongs to the local node. */
  | { readonly type: "self" }
  /** The receiver of a leave has noted it, and is known to have the entries up to this version. */
  | { readonly type: "noted"; readonly version: number }
  /** The peer is overloaded. */
  | { readonly type: "overloaded"; readonly retryMs: number }
  /** The exchange failed. */
  | {
    readonly type: "failed";
    readonly cause: "unreachable" | "cluster" | "name";
    readonly reason: string;
  };

interface OutboundExchange {
  readonly to: Address;
  /** That of a leave. Other exchanges have none. */
  readonly provenVersion: number | undefined;
  readonly ended: (result: StreamResult) => void;
}

/** Dependencies of {@link Streams}. */
export interface StreamsOptions extends Parts {
  /** Requests the newer entries that a joining or syncing peer advertised. */
  readonly requestEntries: (to: Address, wants: readonly DigestEntry[]) => void;
}

/** Inbound and outbound stream exchanges: joins, syncs and leaves. */
export class Streams {
  /** Counts of outbound exchanges by result. */
  readonly results: Record<ExchangeResult, number> = {
    answered: 0,
    self: 0,
    overloaded: 0,
    unreachable: 0,
    cluster: 0,
    name: 0,
  };
  readonly #parts: StreamsOptions;
  readonly #outbound = new Map<number, OutboundExchange>();
  readonly #inbound = new Set<number>();
  readonly #syncing = new Set<Address>();
  #exchange = 0;

  constructor(options: StreamsOptions) {
    this.#parts = options;
  }

  /** Starts a join, sync or leave. For `from`, see {@link leaveOf}. */
  begin(
    type: "join" | "sync" | "leave",
    to: Address,
    ended: (result: StreamResult) => void,
    from?: number,
  ): void {
    const { turn, counts, settings: { streamTimeoutMs: timeoutMs } } = this.#parts;
    const exchange = ++this.#exchange;
    const { messages, provenVersion } = type === "leave"
      ? leaveOf(this.#parts, exchange, from)
      : { messages: requestOf(this.#parts, type, exchange), provenVersion: undefined };
    this.#outbound.set(exchange, { to, provenVersion, ended });
    counts.streamsOutbound++;
    if (type !== "leave") turn.count("eventLocalState");
    turn.emit({ type: "exchange", exchange, to, bytes: this.#encode(messages), timeoutMs });
  }

  /**
   * Starts a sync, unless one with that peer is in progress or the concurrency limit is reached.
   */
  sync(to: Address): void {
    if (this.#syncing.has(to) || this.#syncing.size >= MAX_SYNCS) return;
    if (this.#parts.self.record.left) return;
    this.#syncing.add(to);
    this.begin("sync", to, () => this.#syncing.delete(to));
  }

  /** Handles a complete inbound request. */
  request(exchange: number, bytes: Uint8Array): void {
    const { turn, counts, self, table } = this.#parts;
    counts.streamsInbound++;
    const messages = this.#decode(bytes);
    if (typeof messages === "string") {
      // A node of another cluster gets a rejection; any other decode error closes the stream.
      if (messages === "label") this.#reject(exchange, REJECT_CLUSTER, 0);
      else turn.emit({ type: "hangUp", exchange });
      return;
    }
    const first = messages[0]!;
    const isRequest = first.type === "join" || first.type === "sync" || first.type === "leave";
    const isValid = isRequest && messages.every(({ type }) => type === first.type) &&
      parseAddress(first.source.addr) !== undefined;
    if (!isValid) {
      turn.refuse("type", "A stream request has an invalid message type or source address");
      return turn.emit({ type: "hangUp", exchange });
    }
    if (messages.some((message) => "label" in message && message.label !== this.#parts.label)) {
      turn.refuse("label", "A stream request belongs to another cluster");
      return this.#reject(exchange, REJECT_CLUSTER, 0);
    }
    const { source, exchange: echoed } = first;
    if (first.type !== "leave" && this.#inbound.size >= MAX_INBOUND) {
      turn.refuse("overloaded", `${this.#inbound.size} inbound exchanges are already in progress`);
      return this.#reject(exchange, REJECT_OVERLOADED, RETRY_MS);
    }
    if (source.id === self.record.id) {
      if (source.addr !== self.record.addr) {
        self.claimed({ ...source, version: 0, heartbeat: 0 });
      }
      return this.#reply(exchange, replyOf(this.#parts, [], echoed));
    }
    const { digest, more } = this.#apply(messages);
    if (first.type === "leave") {
      table.left(source.id, source.generation);
      if (self.record.left) return this.#reject(exchange, REJECT_LEAVING, 0);
      const record = table.get(source.id);
      const [block] = first.delta;
      if (block !== undefined && record?.generation === source.generation) {
        // The marker is a node's last entry.
        const isWhole = block.from === 0 && record.entry(LEFT_KEY) !== undefined;
        if (!isWhole) return this.#reject(exchange, REJECT_PARTIAL, record.version);
      }
      const ack = { type: "leaveAck" as const, ...prefixOf(this.#parts, echoed) };
      return this.#reply(exchange, [ack]);
    }
    turn.count("eventRemoteState");
    const { missingRanges, wants } = compare(this.#parts, digest, first.known, source);
    this.#inbound.add(exchange);
    this.#reply(exchange, replyOf(this.#parts, missingRanges, echoed));
    if (wants.length > 0 && !self.record.left) this.#parts.requestEntries(source.addr, wants);
    if (more) this.sync(source.addr);
  }

  /** Ends an inbound exchange, whether or not the reply was delivered. */
  replied(exchange: number): void {
    this.#inbound.delete(exchange);
  }

  /** Handles the reply to an outbound exchange. */
  response(exchange: number, bytes: Uint8Array): void {
    const outbound = this.#outbound.get(exchange);
    if (outbound === undefined) return;
    this.#outbound.delete(exchange);
    const { more, ...result } = this.#result(bytes, outbound);
    this.#end(outbound, result);
    // The state exceeded one stream. Each sync makes progress, so this terminates.
    if (more) this.sync(outbound.to);
  }

  /** Handles the failure of an outbound exchange. */
  failed(exchange: number, reason: string): void {
    const outbound = this.#outbound.get(exchange);
    this.#outbound.delete(exchange);
    if (outbound !== undefined) {
      this.#end(outbound, { type: "failed", cause: "unreachable", reason });
    }
  }

  #end(outbound: OutboundExchange, result: StreamResult): void {
    const { type } = result;
    this.results[type === "failed" ? result.cause : type === "noted" ? "answered" : type]++;
    outbound.ended(result);
  }

  #result(
    bytes: Uint8Array,
    { to, provenVersion }: OutboundExchange,
  ): StreamResult & { readonly more?: boolean } {
    const { self, turn } = this.#parts;
    const messages = this.#decode(bytes);
    if (typeof messages === "string") return failedBy(messages);
    const first = messages[0]!, isLeave = provenVersion !== undefined;
    if (first.type === "reject") {
      if (first.code === REJECT_OVERLOADED) return { type: "overloaded", retryMs: first.a };
      if (first.code === REJECT_LEAVING && isLeave) return { type: "answered", id: "" };
      if (first.code === REJECT_PARTIAL && isLeave) return { type: "noted", version: first.a };
      if (first.code === REJECT_CLUSTER) return this.#foreign(to);
      return { type: "failed", cause: "unreachable", reason: `rejected with code ${first.code}` };
    }
    const isReply = first.type === "joinReply" || first.type === "leaveAck";
    if (!isReply || messages.some(({ type }) => type !== first.type)) {
      turn.refuse("type", "A stream reply has an unexpected message type");
      return failedBy("type");
    }
    if (messages.some((message) => "label" in message && message.label !== this.#parts.label)) {
      return this.#foreign(to);
    }
    const { source } = first;
    if (source.id === self.record.id) {
      const { id: _, ...claim } = source;
      if (source.addr === self.record.addr) return { type: "self" };
      self.claimed({ ...claim, version: 0, heartbeat: 0 });
      return { type: "failed", cause: "name", reason: "it has this node's own name" };
    }
    if (first.type === "joinReply") {
      turn.count("eventRemoteState");
      return { type: "answered", id: source.id, more: this.#apply(messages).more };
    }
    return isLeave
      ? { type: "noted", version: provenVersion }
      : { type: "answered", id: source.id };
  }

  #foreign(to: Address): StreamResult {
    this.#parts.turn.refuse("label", `${to} belongs to another cluster`);
    return { type: "failed", cause: "cluster", reason: "it belongs to another cluster" };
  }

  /** Applies all deltas. Returns the combined digest, and whether the sender has more entries. */
  #apply(
    messages: readonly StreamMessage[],
  ): { readonly digest: readonly DigestEntry[]; readonly more: boolean } {
    const digest = new Map<string, DigestEntry>();
    let more = false;
    for (const message of messages) {
      if ("digest" in message) { for (const entry of message.digest) digest.set(entry.id, entry); }
      if (!("delta" in message)) continue;
      countEntries(this.#parts, message, "Inbound");
      if (applyDelta(this.#parts, message.delta)) more = true;
    }
    return { digest: [...digest.values()], more };
  }

  #decode(bytes: Uint8Array): readonly StreamMessage[] | string {
    const { turn, counts, tag } = this.#parts;
    counts.streamBytesInbound += bytes.length;
    try {
      return decodeStream(bytes, tag);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      turn.refuse(error.reason, error.message);
      return error.reason;
    }
  }

  #encode(messages: readonly StreamMessage[]): Uint8Array {
    const { counts, tag } = this.#parts;
    const bytes = encodeStream(messages, tag);
    counts.streamBytesOutbound += bytes.length;
    for (const message of messages) countEntries(this.#parts, message, "Outbound");
    return bytes;
  }

  #reply(exchange: number, messages: readonly StreamMessage[]): void {
    this.#parts.turn.emit({ type: "reply", exchange, bytes: this.#encode(messages) });
  }

  #reject(exchange: number, code: number, a: number): void {
    this.#reply(exchange, [{ type: "reject", code, a, b: 0 }]);
  }
}

function failedBy(refusal: string): StreamResult {
  return refusal === "label"
    ? { type: "failed", cause: "cluster", reason: "it belongs to another cluster" }
    : { type: "failed", cause: "unreachable", reason: `its reply was refused (${refusal})` };
}
