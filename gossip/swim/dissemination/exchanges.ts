import type { Address } from "../../strategy.ts";
import { formatAddress, parseAddress, sameBytes } from "../members/address.ts";
import { pushPullIntervalMs } from "../formulas.ts";
import { DIGEST_SEQ_NO, digestOf } from "./digest.ts";
import { Join } from "./join.ts";
import { ALIVE, isPeer, type Member } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import { entryOf, mergeNodes } from "./merge.ts";
import type { Ping, PushNodeState, PushPull, StreamMessage, User } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import type { PeerStates } from "../members/peer_states.ts";
import type { Self } from "../members/self.ts";
import type { Timer } from "../timers.ts";
import type { Turn } from "../turn.ts";
import type { Tombstones } from "../members/tombstones.ts";
import type { Transitions } from "../members/transitions.ts";
import { protocolMismatch } from "../members/versions.ts";
import { decodeLocalState, encodeLocalState } from "../wire/ckit.ts";
import { DecodeError } from "../wire/decode_error.ts";
import type { StreamCodec } from "../wire/stream.ts";

/** Maximum concurrent inbound push/pulls; memberlist's counter stays below 128. */
const MAX_ACCEPTED = 127;
/** Memory limit for unmerged push/pulls. A few compressed kilobytes can expand to 300 MB. */
const MAX_ACCEPTED_BYTES = 256 * 2 ** 20;
/** Memory per push/pull entry, excluding its name and metadata (measured on V8). */
const ENTRY_BYTES = 300;

/**
 * Backoff factor for push/pulls after a join. A joining node misses concurrent joins until its next
 * push/pull, which in memberlist takes two minutes at 150 nodes. Here the first follows after 10 to
 * 20% of an interval, and the delay then grows to memberlist's.
 */
const CATCH_UP_BACKOFF = 4;

/** From this many members on, a periodic push/pull compares digests first. Smaller states are cheap. */
const MIN_DIGEST_MEMBERS = 8;
const DIGEST_REQUEST: Ping = {
  type: "ping",
  seqNo: DIGEST_SEQ_NO,
  node: "",
  sourceAddr: new Uint8Array(),
  sourcePort: 0,
  sourceNode: "",
};

/** Dependencies of {@link Exchanges}. */
export interface ExchangesOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly tombstones: Tombstones;
  readonly transitions: Transitions;
  readonly states: PeerStates;
  readonly codec: StreamCodec;
  /** Handles a user message received on a stream. */
  readonly user: (message: User) => void;
}

interface Outbound {
  readonly to: Address;
  readonly join: Join | undefined;
  readonly isDigest: boolean;
  readonly since: number;
  ended?: (nodes: readonly PushNodeState[] | undefined) => void;
}

interface Accepted {
  /** Merged after the response is written. */
  readonly message: PushPull;
  /** Estimated memory use of the message. */
  readonly heldBytes: number;
  readonly since: number;
}

/** Inbound and outbound stream exchanges: joins, repairs and periodic push/pulls. */
export class Exchanges {
  readonly #parts: ExchangesOptions;
  readonly #outbound = new Map<number, Outbound>();
  readonly #accepted = new Map<number, Accepted>();
  #nextExchange = 1;
  #periodic: number | undefined;
  #repair: number | undefined;
  #timer: Timer | undefined;
  #catchUpMs = Infinity;
  #stopped = false;
  /** The first two addresses that responded to a join. */
  readonly #seeds = new Set<Address>();
  #pulledAt = -Infinity;

  /** Schedules the first push/pull within one interval. */
  constructor(options: ExchangesOptions) {
    this.#parts = options;
    const { turn, settings } = options;
    if (settings.pushPullIntervalMs > 0) {
      this.#schedule(turn.random() * settings.pushPullIntervalMs);
    }
  }

  /** The address through which this node joined, unless there are several. */
  get onlySeed(): Address | undefined {
    return this.#seeds.size === 1 ? [...this.#seeds][0] : undefined;
  }

  /** Stops initiating exchanges. */
  stop(): void {
    this.#stopped = true;
    this.#parts.turn.timers.cancel(this.#timer);
  }

  /** Joins through the addresses, skipping the local one. */
  join(operation: number, addresses: readonly Address[]): void {
    const { turn, self } = this.#parts;
    const join = new Join(operation, turn);
    for (const text of addresses) {
      const endpoint = parseAddress(text);
      if (this.#stopped) join.failed(text, "this node has left");
      else if (endpoint === undefined) join.failed(text, "not an IP address with a port");
      else if (formatAddress(endpoint) !== self.address) join.add(formatAddress(endpoint)!);
    }
    this.#dial(join);
  }

  /**
   * Starts a push/pull with an unknown node that probes this address, unless this node has joined a
   * cluster. A seed that restarts after a crash has no other way to learn of its former peers.
   */
  pinged({ sourceNode, sourceAddr: addr, sourcePort: port }: Ping): void {
    const { turn, settings, self, table } = this.#parts;
    if (this.#seeds.size > 0 || this.#stopped || settings.pushPullIntervalMs === 0) return;
    if (sourceNode === "" || table.named(sourceNode) !== undefined || this.#outbound.size > 0) {
      return;
    }
    if (turn.now - this.#pulledAt < settings.probeIntervalMs) return;
    const to = port === 0 ? undefined : formatAddress({ addr, port });
    if (to === undefined || to === self.address) return;
    this.#pulledAt = turn.now;
    this.#periodic = this.#exchange(to, undefined);
  }

  /** Starts a push/pull with a peer whose view differs, unless the last one is in progress. */
  repair(to: Address): boolean {
    if (this.#isInProgress(this.#repair)) return false;
    this.#repair = this.#exchange(to, undefined);
    return true;
  }

  /** Starts a push/pull, also after {@link stop}. `ended` gets the entries of the response once they are merged. */
  pushPull(to: Address, ended: NonNullable<Outbound["ended"]>): void {
    this.#outbound.get(this.#exchange(to, undefined))!.ended = ended;
  }

  /** Handles a complete inbound request. */
  request(exchange: number, bytes: Uint8Array): void {
    const { turn, self, codec } = this.#parts;
    const message = this.#open(bytes, true);
    if (message instanceof DecodeError) {
      turn.refuse(message.reason, message.message);
      if (message.answer === undefined) return turn.emit({ type: "hangUp", exchange });
      return this.#reply(
        exchange,
        codec.seal(
          { type: "error", error: message.answer },
          { label: false },
        ),
      );
    }
    switch (message.type) {
      case "pushPull": {
        const held = heldBytes(message);
        if (!this.#hasCapacity(held)) this.#expireAccepted();
        if (!this.#hasCapacity(held)) {
          turn.refuse("limit", `${this.#accepted.size} push/pulls are already in progress`);
          break;
        }
        // Respond before merging, so that the response does not list the joining peer.
        this.#accepted.set(exchange, { message, heldBytes: held, since: turn.now });
        return this.#reply(exchange, this.#state(message.join, message));
      }
      case "ping":
        if (message.node !== "" && message.node !== self.name) {
          turn.refuse("name", `Received a ping for another node: ${message.node}`);
          break;
        }
        return this.#reply(
          exchange,
          codec.seal(
            {
              type: "ack",
              seqNo: message.seqNo,
              payload: message.seqNo === DIGEST_SEQ_NO ? this.#digest() : undefined,
            },
            { label: false },
          ),
        );
      case "user":
        this.#parts.user(message);
        break;
      default:
        turn.refuse("type", `A stream began with ${message.type}`);
    }
    turn.emit({ type: "hangUp", exchange });
  }

  /** Merges a peer's request if the response was sent successfully. */
  replied(exchange: number, ok: boolean): void {
    const accepted = this.#accepted.get(exchange);
    this.#accepted.delete(exchange);
    if (accepted === undefined || !ok) return;
    const mismatch = this.#merge(accepted.message);
    if (mismatch !== undefined) this.#parts.turn.refuse("version", mismatch);
  }

  /** Handles the response to an outbound exchange. */
  response(exchange: number, bytes: Uint8Array): void {
    if (!this.#outbound.has(exchange)) return;
    const message = this.#open(bytes, false);
    if (message instanceof DecodeError) {
      this.#parts.turn.refuse(message.reason, message.message);
      return this.#ended(exchange, message.message);
    }
    if (message.type === "error") return this.#ended(exchange, `remote error: ${message.error}`);
    const { to, join, isDigest } = this.#outbound.get(exchange)!;
    if (isDigest && message.type === "ack") {
      this.#ended(exchange, undefined);
      if (this.#stopped || sameBytes(message.payload, this.#digest())) return;
      this.#periodic = this.#exchange(to, undefined);
      return;
    }
    if (message.type !== "pushPull") {
      return this.#ended(exchange, `responded with ${message.type} instead of its state`);
    }
    const { turn, settings, table } = this.#parts;
    const known = table.size;
    const mismatch = this.#merge(message);
    if (mismatch !== undefined) turn.refuse("version", mismatch);
    if (join !== undefined && table.size > 1 && this.#seeds.size < 2) this.#seeds.add(to);
    if (join !== undefined && table.size > known) {
      this.#catchUpMs = settings.pushPullIntervalMs / 10 * (1 + turn.random());
      this.#advance(this.#catchUpMs);
    }
    this.#ended(exchange, mismatch, message.nodes);
  }

  /** Handles the failure of an outbound exchange. */
  failed(exchange: number, reason: string): void {
    this.#ended(exchange, reason);
  }

  /**
   * Brings the next push/pull forward after a process pause, because peers may consider this node
   * dead.
   */
  expeditePushPull(): void {
    const { turn, settings } = this.#parts;
    this.#advance(turn.random() * settings.gossipIntervalMs);
  }

  #advance(afterMs: number): void {
    const { turn } = this.#parts;
    if (this.#stopped || this.#timer === undefined) return;
    if (this.#timer.at <= turn.now + afterMs) return;
    turn.timers.cancel(this.#timer);
    this.#schedule(afterMs);
  }

  // A single exchange is bounded only by the wire limits.
  #hasCapacity(bytes: number): boolean {
    if (this.#accepted.size === 0) return true;
    for (const { heldBytes } of this.#accepted.values()) bytes += heldBytes;
    return this.#accepted.size < MAX_ACCEPTED && bytes <= MAX_ACCEPTED_BYTES;
  }

  // Expires responses whose outcome the driver never reported.
  #expireAccepted(): void {
    const { turn, settings } = this.#parts;
    for (const [exchange, { since }] of this.#accepted) {
      if (turn.now - since > settings.streamTimeoutMs) this.#accepted.delete(exchange);
    }
  }

  #schedule(afterMs: number): void {
    const { turn, settings, table } = this.#parts;
    this.#timer = turn.timers.set(turn.now + afterMs, () => {
      this.#pushPull();
      this.#catchUpMs *= CATCH_UP_BACKOFF;
      this.#schedule(
        Math.min(this.#catchUpMs, pushPullIntervalMs(table.size, settings.pushPullIntervalMs)),
      );
    });
  }

  // Also forgets an exchange whose outcome the driver never reported.
  #isInProgress(exchange: number | undefined): boolean {
    if (exchange === undefined) return false;
    const { turn, settings } = this.#parts;
    const since = this.#outbound.get(exchange)?.since ?? -Infinity;
    if (turn.now - since > settings.streamTimeoutMs) this.#outbound.delete(exchange);
    return this.#outbound.has(exchange);
  }

  #pushPull(): void {
    const { self, table } = this.#parts;
    if (this.#isInProgress(this.#periodic)) return;
    const [partner] = table.pick(
      1,
      (member) => member.state === ALIVE && member.name !== self.name,
    );
    if (partner === undefined) return;
    // Go peers have no generation, and no digest.
    const isDigest = table.size >= MIN_DIGEST_MEMBERS && partner.generation !== undefined;
    this.#periodic = this.#exchange(partner.address, undefined, isDigest);
  }

  #dial(join: Join): void {
    const { joinConcurrency } = this.#parts.settings;
    for (let to = join.next(joinConcurrency); to !== undefined; to = join.next(joinConcurrency)) {
      this.#exchange(to, join);
    }
    join.finishIfDone();
  }

  #exchange(to: Address, join: Join | undefined, isDigest = false): number {
    const { turn, settings, codec } = this.#parts;
    const exchange = this.#nextExchange++;
    this.#outbound.set(exchange, { to, join, isDigest, since: turn.now });
    const bytes = isDigest
      ? codec.seal(DIGEST_REQUEST, { label: true })
      : this.#state(join !== undefined);
    turn.emit({ type: "exchange", exchange, to, bytes, timeoutMs: settings.streamTimeoutMs });
    return exchange;
  }

  #ended(exchange: number, reason: string | undefined, nodes?: readonly PushNodeState[]): void {
    const outbound = this.#outbound.get(exchange);
    if (outbound === undefined) return;
    this.#outbound.delete(exchange);
    outbound.ended?.(nodes);
    if (outbound.join === undefined) return;
    outbound.join.ended(outbound.to, reason);
    this.#dial(outbound.join);
  }

  #reply(exchange: number, bytes: Uint8Array): void {
    this.#parts.turn.emit({ type: "reply", exchange, bytes });
  }

  #digest(): Uint8Array {
    return digestOf(this.#parts.table.list, this.#parts.states);
  }

  // Encodes the local state as a request, or as the response to one.
  #state(join: boolean, request?: PushPull): Uint8Array {
    const { table, states, tombstones, codec } = this.#parts;
    const nodes = [...table.list.map(entryOf), ...tombstones.leavesMissingIn(request?.nodes ?? [])];
    const userState = encodeLocalState(states.local(table.list.filter(listed)));
    return codec.seal({ type: "pushPull", join, nodes, userState }, { label: !request });
  }

  #merge(message: PushPull): string | undefined {
    const { turn, settings, self, transitions, states } = this.#parts;
    const mismatch = protocolMismatch(message.nodes);
    if (mismatch !== undefined) return mismatch;
    mergeNodes(message.nodes, { transitions, self: self.name });
    if (message.userState.length === 0) return undefined;
    try {
      states.merge(decodeLocalState(message.userState, settings.limits));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      turn.refuse(error.reason, error.message);
    }
    return undefined;
  }

  #open(bytes: Uint8Array, label: boolean): StreamMessage | DecodeError {
    try {
      return this.#parts.codec.open(bytes, { label });
    } catch (error) {
      if (error instanceof DecodeError) return error;
      throw error;
    }
  }
}

function heldBytes({ nodes, userState }: PushPull): number {
  let bytes = userState.length;
  for (const { name, meta } of nodes) bytes += ENTRY_BYTES + name.length + (meta?.length ?? 0);
  return bytes;
}

function listed(member: Member): boolean {
  return isPeer(member.state);
}
