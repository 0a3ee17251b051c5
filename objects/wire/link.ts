/**
 * Messages in order between one gate and one owner: on a stream, or within a member that is both.
 *
 * @module
 */
import type { Environment } from "../../coordination/strategy.ts";
import { detached } from "../../kit/context.ts";
import type { Conn } from "../../transport/transport.ts";
import { MIB, REQUEST_TIMEOUT_MS, TICK_MS } from "../limits.ts";
import { Decoder, Encoder } from "./codec.ts";
import type { Message } from "./messages.ts";

/** Who is at one end of a link. */
export interface Receiver {
  receive(message: Message): void;
  /** Nothing comes or goes any more. Called once. */
  ended(cause: unknown): void;
}

/** One end. What is sent in one turn leaves together. */
export abstract class Link {
  #queue: Message[] = [];
  /** Set in the turn in which the link is made. */
  receiver!: Receiver;
  isOver: boolean = false;
  /** Whether the other end has stopped answering, or taking what is sent. */
  abstract readonly isStalled: boolean;

  send(message: Message): void {
    if (!this.isOver && this.#queue.push(message) === 1) detached(() => this.flushSoon());
  }

  /** Sends data to a client. The same data for the next client travels with it. */
  deliver(socket: number, data: string | Uint8Array): void {
    const last = this.#queue.at(-1);
    if (last?.type === "deliver" && last.data === data) last.sockets.push(socket);
    else this.send({ type: "deliver", sockets: [socket], data });
  }

  /** Ends at once. Idempotent. */
  end(cause?: unknown): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#queue = [];
    this.release();
    this.receiver.ended(cause);
  }

  /** Called each {@link TICK_MS}. `isInUse`: whether somebody would suffer from silence at the other end. */
  tick(_isInUse: boolean): void {}

  protected take(): readonly Message[] {
    const queue = this.#queue;
    this.#queue = [];
    return queue;
  }

  protected abstract flushSoon(): void;
  protected abstract release(): void;
}

/** A loop of local calls needs no I/O. It is interrupted this often, or the member would miss the renewal of its lease. */
const YIELD_AFTER_MS = 10;

/** Between the gate and the owner of one member: nothing is encoded. */
export class LocalLink extends Link {
  readonly isStalled: boolean = false;
  /** The other end. */
  readonly other: LocalLink;
  readonly #surroundings: Environment;
  #busySinceMs: number | undefined;

  constructor(surroundings: Environment, other?: LocalLink) {
    super();
    this.#surroundings = surroundings;
    this.other = other ?? new LocalLink(surroundings, this);
  }

  protected flushSoon(): void {
    const { clock, defer } = this.#surroundings;
    const nowMs = clock.now();
    if (this.#busySinceMs === undefined) defer(() => this.#busySinceMs = undefined);
    if (nowMs - (this.#busySinceMs ??= nowMs) > YIELD_AFTER_MS) defer(this.#flush);
    else void Promise.resolve().then(this.#flush);
  }

  readonly #flush = () => {
    for (const message of this.take()) if (!this.isOver) this.other.receiver.receive(message);
  };

  protected release(): void {
    this.other.end();
  }
}

/** With so much unwritten a gate holds requests back. */
const STALLED_BYTES = 32 * MIB;
/** With so much the other end is given up. */
const MOST_UNWRITTEN_BYTES = 512 * MIB;

/** To another member. */
export class StreamLink extends Link {
  readonly #surroundings: Environment;
  readonly #encoder = new Encoder();
  #conn: Conn | undefined;
  #written: Promise<unknown>;
  #unwrittenBytes = 0;
  /** Counted in ticks, so that the own pause is held against nobody. */
  #silentTicks = 0;

  constructor(surroundings: Environment, conn: Promise<Conn>) {
    super();
    this.#surroundings = surroundings;
    this.#written = detached(() =>
      conn.then((conn) => void this.#read(conn), (error) => this.end(error))
    );
  }

  get isStalled(): boolean {
    return this.#silentTicks > 3 || this.#unwrittenBytes > STALLED_BYTES;
  }

  override tick(isInUse: boolean): void {
    if (!isInUse && this.#silentTicks < 2) return;
    if (++this.#silentTicks === 2) this.send({ type: "ping" });
    if (this.#silentTicks * TICK_MS > REQUEST_TIMEOUT_MS) {
      this.end(new Error("The member is silent"));
    }
  }

  protected flushSoon(): void {
    this.#surroundings.defer(this.#flush);
  }

  readonly #flush = () => {
    if (this.isOver) return;
    const bytes = this.#encoder.encode(this.take());
    const { length } = bytes;
    if ((this.#unwrittenBytes += length) > MOST_UNWRITTEN_BYTES) {
      return this.end(new Error("The member takes nothing"));
    }
    this.#written = this.#written.then(() => this.#conn?.write(bytes))
      .then(() => this.#unwrittenBytes -= length, (error) => this.end(error));
  };

  protected release(): void {
    this.#conn?.abort();
    this.#conn = undefined;
  }

  async #read(conn: Conn): Promise<void> {
    if (this.isOver) return conn.abort();
    this.#conn = conn;
    try {
      const decoder = new Decoder();
      for (let chunk = await conn.read(); chunk !== undefined; chunk = await conn.read()) {
        this.#silentTicks = 0;
        for (const message of decoder.decode(chunk)) {
          if (this.isOver) return;
          if (message.type === "ping") this.send({ type: "pong" });
          else this.receiver.receive(message);
        }
      }
      this.end();
    } catch (error) {
      this.end(error);
    }
  }
}
