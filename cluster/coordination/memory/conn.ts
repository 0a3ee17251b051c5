import { Buffer } from "node:buffer";
import { Inbox } from "../../../transport/conn/inbox.ts";
import { type Conn, ConnResetError } from "../../../transport/transport.ts";
import type { SimNetwork, SimTransport } from "./network.ts";

/** Each end resets a connection after a network partition of this length. */
export const RESET_AFTER_MS = 15_000;

/** One end of a connection. */
export class SimConn implements Conn {
  readonly #network: SimNetwork;
  readonly place: SimTransport;
  readonly remoteAddr: string;
  readonly #inbox = new Inbox();
  #other!: SimConn;
  /** The end that dialled. */
  dialler!: SimConn;
  #isSilenced = false;
  #isHeld = false;
  #over = false;
  /** Deliveries in flight to the other end, in order. */
  #sent: ((to: SimConn) => void)[] = [];
  #arriving = false;
  #stalledMs: number | undefined;
  #cancelDeadline: () => void = () => {};

  constructor(network: SimNetwork, place: SimTransport, remoteAddr: string) {
    this.#network = network;
    this.place = place;
    this.remoteAddr = remoteAddr;
    // A dial can outlast its process. Nothing would end it, and it would keep that process in memory.
    if (!place.process.dead) network.conns.add(this);
  }

  get from(): string {
    return this.place.addr;
  }

  get isOpen(): boolean {
    return !this.#over;
  }

  /** Connects this end, which has dialled, to the accepted one. */
  join(accepted: SimConn): void {
    this.#other = accepted;
    accepted.#other = accepted.dialler = this.dialler = this;
  }

  /** From now on nothing arrives at either end, not even a reset, and neither times out. */
  silence(): void {
    for (const end of [this, this.#other]) {
      end.#isSilenced = true;
      end.#stalledMs = undefined;
      end.#sent = [];
    }
  }

  /** Holds the next write until the returned function is called. If this end has closed by then, later writes are lost. */
  hold(): () => void {
    const count = this.#sent.length + 1;
    this.#isHeld = true;
    return () => {
      this.#isHeld = false;
      const end = this.#over ? this.#sent.splice(count).pop() : undefined;
      this.#arrive();
      const { time, latencyMs } = this.#network;
      if (end !== undefined) time.at(time.nowMs + latencyMs(), () => this.#send(end));
    };
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#inbox.read();
  }

  write(bytes: Uint8Array): Promise<void> {
    if (this.#over) return Promise.reject(new ConnResetError("The stream is closed"));
    this.#network.onWrite?.(this, bytes);
    const copy = copyOf(bytes);
    this.#send((to) => to.#inbox.push(copy));
    return Promise.resolve();
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#cancelDeadline();
    if (afterMs === undefined || afterMs === Infinity || this.#over) return;
    this.#cancelDeadline = this.place.process.clock.setTimer(afterMs, () => {
      this.#inbox.fail(new DOMException("The read deadline passed", "TimeoutError"));
    });
  }

  close(): Promise<void> {
    if (this.#over) return Promise.resolve();
    this.#send((to) => to.#inbox.end());
    this.#end("The own end closed the stream");
    return Promise.resolve();
  }

  abort(): void {
    if (this.#over) return;
    this.#send((to) => to.#end("The other end reset the stream"));
    this.#end("The own end reset the stream");
  }

  /** Simulates a crash, which loses unsent data. */
  vanish(): void {
    this.#sent = [];
    this.#over = false; // an undelivered close is lost too
    this.abort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Retries stalled deliveries. */
  resume(): void {
    if (this.#stalledMs !== undefined) this.#arrive();
  }

  #end(why: string): void {
    this.#over = true;
    this.#cancelDeadline();
    this.#inbox.shut(new ConnResetError(why));
    if (this.#sent.length === 0) this.#network.conns.delete(this);
  }

  #send(act: (to: SimConn) => void): void {
    if (this.#isSilenced) return;
    this.#sent.push(act);
    if (!this.#arriving) this.#travel();
  }

  #travel(): void {
    this.#arriving = true;
    const { time, latencyMs } = this.#network;
    time.at(time.nowMs + latencyMs(), () => this.#arrive());
  }

  #arrive(): void {
    if (this.#isSilenced || this.#isHeld) return;
    const { time } = this.#network;
    const other = this.#other;
    if (!this.#network.reaches(this.from, other.from)) {
      if (this.#stalledMs !== undefined) return;
      const stalledMs = this.#stalledMs = time.nowMs;
      this.place.process.runAt(time.nowMs + RESET_AFTER_MS, () => {
        if (this.#stalledMs !== stalledMs) return;
        this.#sent = [(to) => to.#end("The other end reset the stream")]; // once it is reached again
        this.#end("The other end did not answer");
      });
      return;
    }
    this.#stalledMs = undefined;
    this.#arriving = false;
    const sent = this.#sent;
    this.#sent = [];
    if (this.#over) this.#network.conns.delete(this);
    for (const act of sent) other.place.process.run(() => act(other));
  }
}

/** Copies into the runtime's pool, as a buffer of its own for each write is costly. */
function copyOf(bytes: Uint8Array): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(bytes.length);
  const copy = new Uint8Array(buffer, byteOffset, bytes.length);
  copy.set(bytes);
  return copy;
}
