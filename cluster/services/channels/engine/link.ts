import type { Connection } from "../../../../transport/rpc/connection.ts";
import type { Method } from "../../../../transport/rpc/method.ts";
import {
  BATCH_BYTES,
  CONGESTED_BYTES,
  MAX_BACKLOG_BYTES,
  MAX_SUBSCRIPTIONS,
  TIMEOUT_TICKS,
} from "../core/limits.ts";
import { type Counts, type Message, sizeOf } from "../core/message.ts";
import { GOODBYE, HELLO, type Hello, PING, PUBLISH, SUBSCRIBE } from "./wire.ts";

/** One end of a link. Any failure closes the connection, so an open link has lost nothing. */
export class Link {
  readonly connection: Connection;
  /** Ticks since the other end was last heard. */
  quietTicks: number = 0;
  protected readonly onProgress: () => void;

  constructor(connection: Connection, onProgress: () => void) {
    this.connection = connection;
    this.onProgress = onProgress;
    connection.isPinned = true;
  }

  tick(): void {
    if (++this.quietTicks >= TIMEOUT_TICKS) this.connection.close();
    else if (this.quietTicks === 2) this.call(PING, null, () => {});
  }

  protected call<Req, Res>(
    method: Method<Req, Res>,
    request: Req,
    then: (response: Res) => void,
  ): void {
    this.connection.call(method, request, {
      resolve: (response) => {
        this.quietTicks = 0;
        then(response);
        this.onProgress();
      },
      reject: (error) => this.connection.close(error),
    });
  }
}

/** The end that receives a peer's messages. */
export class InboundLink extends Link {
  /** The latest version of this member's subscriptions that the peer applies. */
  version: number = 0;

  announce(counts: Counts, version: number): void {
    this.call(SUBSCRIBE, counts, () => this.version = version);
  }
}

/** The end that sends this member's messages to a peer. */
export class OutboundLink extends Link {
  /** The peer's subscriptions by channel. */
  readonly counts: Map<string, number> = new Map();
  /** The number of {@link confirm} calls that the peer has not answered. */
  unconfirmed: number = 0;
  /** All messages, until the peer has said which channels it wants. */
  #held: Message[] | undefined = [];
  /** What is held, or sent and not acknowledged. */
  #backlogBytes = 0;
  #bytesSinceAckRequest = 0;
  #isLagging = false;
  #isEnding = false;
  /** The sequence numbers of the last message for the peer, and of the last that its socket has taken. */
  #lastSequence = 0;
  #writtenSequence = 0;
  /** Set while publishers do not wait for the socket, which has been too slow. */
  #isStalled = false;

  get isEstablished(): boolean {
    return this.#held === undefined;
  }

  /** Whether publishers should wait for the peer. */
  get isCongested(): boolean {
    return this.#backlogBytes > CONGESTED_BYTES && this.#isAwaited;
  }

  /** Whether publishers should wait, as a message up to this sequence number has not reached the socket. */
  isWriting(sequence: number): boolean {
    return this.#writtenSequence < Math.min(sequence, this.#lastSequence) && this.#isAwaited;
  }

  get #isAwaited(): boolean {
    return !this.#isLagging && !this.#isStalled;
  }

  /** Lets publishers go on, until the peer has caught up. */
  stopWaiting(sequence: number): void {
    this.#isLagging ||= this.isCongested;
    this.#isStalled ||= this.isWriting(sequence);
  }

  open(hello: Hello): void {
    this.call(HELLO, hello, (counts) => {
      const held = this.#held!;
      this.#held = undefined;
      this.#backlogBytes = 0;
      this.#isLagging = false;
      this.update(counts);
      this.send(held);
      this.#watchWrite();
      if (this.#isEnding) this.end();
    });
  }

  update(counts: Counts): void {
    for (const [channel, count] of counts) {
      if (count === 0) this.counts.delete(channel);
      else this.counts.set(channel, count);
    }
    if (this.counts.size > MAX_SUBSCRIPTIONS) this.connection.close();
  }

  /** Sends the messages that the peer subscribes to. */
  send(messages: readonly Message[]): void {
    if (this.#held !== undefined) return this.#hold(this.#held, messages);
    if (this.counts.size === 0) return;
    let batch: Message[] = [];
    let bytes = 0;
    const before = this.#lastSequence;
    for (const message of messages) {
      if (!this.counts.has(message.channel)) continue;
      batch.push(message);
      this.#lastSequence = Math.max(this.#lastSequence, message.sequence!);
      if ((bytes += sizeOf(message.text)) < BATCH_BYTES) continue;
      this.#sendBatch(batch, bytes);
      batch = [];
      bytes = 0;
    }
    if (batch.length > 0) this.#sendBatch(batch, bytes);
    if (this.#lastSequence > before) this.#watchWrite();
  }

  /** Asks the peer to confirm that it has received everything so far. */
  confirm(): void {
    const { isEstablished } = this;
    this.unconfirmed++;
    this.call(PING, null, () => {
      this.unconfirmed--;
      // Held messages were sent after the first request.
      if (!isEstablished) this.confirm();
    });
  }

  /** Closes the link once the peer has received everything. */
  end(): void {
    this.#isEnding = true;
    if (this.isEstablished) this.call(GOODBYE, null, () => this.connection.close());
  }

  #hold(held: Message[], messages: readonly Message[]): void {
    for (const message of messages) {
      held.push(message);
      this.#lastSequence = message.sequence!;
      this.#backlogBytes += sizeOf(message.text);
    }
    if (this.#backlogBytes > MAX_BACKLOG_BYTES) this.connection.close();
  }

  #watchWrite(): void {
    const sequence = this.#lastSequence;
    this.connection.afterWrite(() => {
      this.#writtenSequence = sequence;
      if (sequence === this.#lastSequence) this.#isStalled = false;
      this.onProgress();
    });
  }

  #sendBatch(batch: readonly Message[], bytes: number): void {
    if ((this.#backlogBytes += bytes) > MAX_BACKLOG_BYTES) return this.connection.close();
    const covered = this.#bytesSinceAckRequest += bytes;
    if (covered < BATCH_BYTES) return this.connection.call(PUBLISH, batch);
    this.#bytesSinceAckRequest = 0;
    this.call(PUBLISH, batch, () => {
      if ((this.#backlogBytes -= covered) < BATCH_BYTES) this.#isLagging = false;
    });
  }
}
