/**
 * Messages in order between one gateway and one owner: on a stream, or within a member that is both.
 *
 * @module
 */
import type { Environment } from "../../../coordination/strategy.ts";
import { detached } from "../../../../kit/context.ts";
import { REQUEST_TIMEOUT_MS, TICK_MS } from "../limits.ts";
import { Decoder, Encoder } from "./codec.ts";
import { type Addressee, Deliveries, type Payload } from "./deliveries.ts";
import type { Message } from "./messages.ts";
import type { Faults } from "../../../../kit/faults.ts";

/** The handler at one end of a link. */
export interface Receiver {
  receive(message: Message): void;
  /** The link has ended. Called once. */
  ended(cause: unknown): void;
}

/** One end. What is sent in one turn leaves together. */
export abstract class Link {
  #queue: Message[] = [];
  readonly #deliveries = new Deliveries();
  /** Set in the turn in which the link is made. */
  receiver!: Receiver;
  isOver: boolean = false;
  /** Whether the other end has stopped responding or reading. */
  abstract readonly isStalled: boolean;

  send(message: Message): void {
    if (this.isOver) return;
    this.#deliveries.precede(message);
    if (this.#queue.push(message) === 1) detached(() => this.flushSoon());
  }

  /** Sends data to a client. Returns false if it travels with the same data for another. */
  deliver(socket: Addressee, payload: Payload): boolean {
    const isShared = this.#deliveries.shares(payload);
    const frame = this.isOver ? undefined : this.#deliveries.add(socket, payload);
    if (frame !== undefined) this.send(frame);
    return frame !== undefined && !isShared;
  }

  /** Ends at once. Idempotent. */
  end(cause?: unknown): void {
    if (this.isOver) return;
    this.isOver = true;
    this.take();
    this.release();
    this.receiver.ended(cause);
  }

  /** Called each {@link TICK_MS}. `isInUse`: whether any request or socket depends on the other end. */
  tick(_isInUse: boolean): void {}

  protected take(isEncoded: boolean = false): readonly Message[] {
    const queue = isEncoded ? this.#deliveries.sharing(this.#queue) : this.#queue;
    this.#queue = [];
    this.#deliveries.clear();
    return queue;
  }

  protected abstract flushSoon(): void;
  protected abstract release(): void;
}

/** A loop of local calls needs no I/O. It is interrupted this often, or the member would miss the renewal of its lease. */
const YIELD_AFTER_MS = 10;

/** Between the gateway and the owner of one member: nothing is encoded. */
export class LocalLink extends Link {
  readonly isStalled: boolean = false;
  /** The other end. */
  readonly other: LocalLink;
  readonly #environment: Environment & Faults;
  #busySinceMs: number | undefined;

  constructor(environment: Environment & Faults, other?: LocalLink) {
    super();
    this.#environment = environment;
    this.other = other ?? new LocalLink(environment, this);
  }

  protected flushSoon(): void {
    const { clock, defer, fail } = this.#environment;
    const nowMs = clock.now();
    if (this.#busySinceMs === undefined) defer(() => this.#busySinceMs = undefined);
    if (nowMs - (this.#busySinceMs ??= nowMs) > YIELD_AFTER_MS) defer(this.#flush);
    else Promise.resolve().then(this.#flush).catch(fail);
  }

  readonly #flush = () => {
    for (const message of this.take()) if (!this.isOver) this.other.receiver.receive(message);
  };

  protected release(): void {
    this.other.end();
  }
}

/** A link to another member. */
export abstract class RemoteLink extends Link {
  readonly #environment: Environment;
  readonly #encoder = new Encoder();
  readonly #decoder = new Decoder();
  /** The data that the rest of one turn of the other end refers to. */
  readonly #shared: Payload["data"][] = [];
  /** Counted in ticks, so that a pause of this process is held against no peer. */
  #quietTicks = 0;

  constructor(environment: Environment) {
    super();
    this.#environment = environment;
  }

  get isStalled(): boolean {
    return this.#quietTicks > 3 || this.isBacklogged;
  }

  override tick(isInUse: boolean): void {
    if (!isInUse && this.#quietTicks < 2) return;
    if (++this.#quietTicks === 2) this.send({ type: "ping" });
    if (this.#quietTicks * TICK_MS > REQUEST_TIMEOUT_MS) {
      this.end(new Error("The member does not respond"));
    }
  }

  /** Handles the next bytes. @throws {RangeError} When they are no messages. */
  receive(bytes: Uint8Array): void {
    this.#quietTicks = 0;
    for (const message of this.#decoder.decode(bytes)) {
      if (this.isOver) return;
      if (message.type === "ping") this.send({ type: "pong" });
      else if (message.type === "shareData") this.#shared.push(message.data);
      else if (message.type === "forgetData") this.#shared.length = 0;
      else if (message.type === "deliverShared") {
        const data = this.#shared[message.index];
        if (data === undefined) throw new RangeError("A message refers to data that was not sent");
        this.receiver.receive({ type: "deliver", sockets: message.sockets, data });
      } else this.receiver.receive(message);
    }
  }

  protected abstract get isBacklogged(): boolean;
  protected abstract write(bytes: Uint8Array): void;

  protected flushSoon(): void {
    this.#environment.defer(this.#flush);
  }

  readonly #flush = (): void => {
    if (!this.isOver) this.write(this.#encoder.encode(this.take(true)));
  };
}
