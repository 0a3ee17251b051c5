import { Queue } from "../../../kit/pure/queue.ts";
import type { Call } from "./call.ts";

/** About 2,000 small calls. */
const MAX_BYTES = 1024 * 1024;
const MAX_PARTITION_BYTES = MAX_BYTES / 4;
/** Up to here a partition may have one call in flight, whatever stalled partitions hold. Small calls always may. */
const MAX_RESERVE_BYTES = 8 * MAX_BYTES;
const SMALL_CALL_BYTES = 8 * 1024;

/** The adds of one task key share a partition, and still get as large a window as adds that spread over all. */
function weightOf({ bytes, keyCalls, operation }: Call): number {
  const isKeyedAdd = operation.type === "call" && keyCalls !== undefined;
  return isKeyedAdd && bytes < MAX_PARTITION_BYTES
    ? Math.ceil(bytes * MAX_PARTITION_BYTES / MAX_BYTES)
    : bytes;
}

class Channel {
  readonly waiting: Queue<Call> = new Queue();
  /** By sequence number. Finished calls leave from the front. */
  readonly admitted: Queue<Call> = new Queue();
  lastSequence: number = 0;
  bytes: number = 0;
  isInLine: boolean = false;
  isInReserveLine: boolean = false;
}

/** Back-pressure: bounds the calls in flight. The others wait here, in order within their partition. */
export class SendWindow {
  readonly #channels = new Map<number, Channel>();
  /** Channels that wait for room take turns. */
  readonly #line = new Queue<Channel>();
  /** Those of them with no call in flight. They get freed reserve first, or later calls would starve them. */
  readonly #reserveLine = new Queue<Channel>();
  readonly #start: (call: Call) => void;
  readonly #released: Channel[] = [];
  #bytes = 0;
  #isAdmitting = false;

  constructor(start: (call: Call) => void) {
    this.#start = start;
  }

  /** The lowest sequence number of a partition that is not finished. */
  oldest(partition: number): number {
    const { admitted, lastSequence } = this.#channels.get(partition)!;
    return admitted.at(0)?.sequence ?? lastSequence + 1;
  }

  inFlight(partition: number): readonly Call[] {
    const admitted = this.#channels.get(partition)?.admitted;
    return admitted?.slice(0, admitted.size) ?? [];
  }

  add(call: Call): void {
    let channel = this.#channels.get(call.partition);
    if (channel === undefined) this.#channels.set(call.partition, channel = new Channel());
    const hasRoom = this.#bytes < MAX_BYTES && channel.bytes < MAX_PARTITION_BYTES;
    if (channel.waiting.size === 0 && hasRoom) return this.#admit(channel, call);
    channel.waiting.push(call);
    this.#advance(channel);
  }

  /** Frees the room of a finished call. */
  release(call: Call): void {
    const channel = this.#channels.get(call.partition);
    if (channel === undefined) return;
    if (call.sequence > 0) {
      this.#bytes -= weightOf(call);
      channel.bytes -= weightOf(call);
      while (channel.admitted.at(0)?.isFinished) channel.admitted.shift();
    }
    if (channel.waiting.size + this.#line.size > 0) this.#advance(channel);
  }

  /** A loop, not recursion: a local read finishes while it is admitted. */
  #advance(changed: Channel): void {
    this.#released.push(changed);
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    for (;;) {
      if (this.#reserveLine.size > 0 && this.#bytes < MAX_RESERVE_BYTES) {
        const next = this.#reserveLine.shift();
        next.isInReserveLine = false;
        this.#released.push(next);
      }
      const hasTurn = this.#released.length === 0;
      if (hasTurn && (this.#line.size === 0 || this.#bytes >= MAX_BYTES)) break;
      const channel = this.#released.pop() ?? this.#line.shift();
      const { waiting } = channel;
      if (hasTurn) channel.isInLine = false;
      while (waiting.at(0)?.isFinished) waiting.shift();
      if (waiting.size === 0 || channel.bytes >= MAX_PARTITION_BYTES) continue;
      const fitsReserve = this.#bytes < MAX_RESERVE_BYTES ||
        waiting.at(0)!.bytes <= SMALL_CALL_BYTES;
      if (hasTurn || (channel.bytes === 0 && fitsReserve)) this.#admit(channel, waiting.shift());
      else if (channel.bytes === 0 && !channel.isInReserveLine) {
        channel.isInReserveLine = true;
        this.#reserveLine.push(channel);
      }
      if (channel.isInLine || waiting.size === 0) continue;
      channel.isInLine = true;
      this.#line.push(channel);
    }
    this.#isAdmitting = false;
  }

  #admit(channel: Channel, call: Call): void {
    this.#bytes += weightOf(call);
    channel.bytes += weightOf(call);
    call.sequence = ++channel.lastSequence;
    channel.admitted.push(call);
    this.#start(call);
  }
}
