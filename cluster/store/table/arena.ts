import type { Buffer } from "node:buffer";
import { readU32, writeU32 } from "../../../kit/pure/little_endian.ts";
import { SpareBuffers } from "./spare_buffers.ts";

/** Before each record: its owner and its size. */
const HEADER_BYTES = 8;
const FREED = 0x7fffffff;
const MIN_SEGMENT_BYTES = 1_024;
const MAX_SEGMENT_BYTES = 64 * 1024;
/** A record above this size gets a segment of its own, and is never moved. */
const MAX_SHARED_BYTES = 8 * 1024;
const MIN_LIVE_SHARE = 0.7;

/** Shared by all arenas, since eviction frees memory in other partitions than those written. */
const spares = /* @__PURE__ */ new SpareBuffers();

interface Segment {
  readonly memory: Buffer;
  end: number;
  liveBytes: number;
}

/** A record's segment number times 65,536, plus its offset in the segment. */
export type Address = number;

/** The offset of a record in {@link Arena.memoryOf}. */
export function offsetOf(address: Address): number {
  return address & 0xffff;
}

/**
 * A log-structured allocator outside the JavaScript heap. A segment that has become sparse is
 * compacted on its own, so no call copies more than 64 KiB.
 */
export class Arena {
  readonly #segments: (Segment | undefined)[] = [];
  /** Of each segment. A read is one cache miss shorter this way. */
  readonly #memories: (Buffer | undefined)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #moved: (owner: number, address: Address) => void;
  #head = -1;
  #liveBytes = 0;

  /** @param moved Called for each record that `allocate` or `free` relocates. */
  constructor(moved: (owner: number, address: Address) => void) {
    this.#moved = moved;
  }

  /** Bytes of all segments. */
  get allocatedBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + (segment?.memory.length ?? 0), 0);
  }

  memoryOf(address: Address): Buffer {
    return this.#memories[address / MAX_SEGMENT_BYTES | 0]!;
  }

  allocate(owner: number, bytes: number): Address {
    const size = HEADER_BYTES + bytes;
    this.#liveBytes += size;
    const number = size > MAX_SHARED_BYTES
      ? this.#addSegment(spares.take(size))
      : this.#headWithRoom(size);
    const segment = this.#segments[number]!;
    const start = segment.end;
    writeU32(segment.memory, start, owner);
    writeU32(segment.memory, start + 4, size);
    segment.end += size;
    segment.liveBytes += size;
    return number * MAX_SEGMENT_BYTES + start + HEADER_BYTES;
  }

  setOwner(address: Address, owner: number): void {
    writeU32(this.memoryOf(address), offsetOf(address) - HEADER_BYTES, owner);
  }

  free(address: Address): void {
    const number = address / MAX_SEGMENT_BYTES | 0;
    const segment = this.#segments[number]!;
    const size = readU32(segment.memory, offsetOf(address) - 4);
    this.setOwner(address, FREED);
    segment.liveBytes -= size;
    this.#liveBytes -= size;
    if (number !== this.#head) this.#compactIfSparse(number);
  }

  #headWithRoom(size: number): number {
    for (;;) {
      const previous = this.#head;
      const head = previous < 0 ? undefined : this.#segments[previous];
      if (head !== undefined && fits(head, size)) return previous;
      const wanted = Math.max(MIN_SEGMENT_BYTES, 2 * size + 1, Math.ceil(this.#liveBytes / 2));
      const bytes = Math.min(wanted, MAX_SEGMENT_BYTES);
      this.#head = this.#addSegment(spares.take(bytes, bytes));
      if (head !== undefined) this.#compactIfSparse(previous);
    }
  }

  #addSegment(memory: Buffer): number {
    const number = this.#freeNumbers.pop() ?? this.#segments.length;
    this.#memories[number] = memory;
    this.#segments[number] = { memory, end: 0, liveBytes: 0 };
    return number;
  }

  #compactIfSparse(number: number): void {
    const { memory, end, liveBytes } = this.#segments[number]!;
    if (liveBytes > end * MIN_LIVE_SHARE) return;
    for (let at = 0; at < end;) {
      at += readU32(memory, at) === FREED
        ? readU32(memory, at + 4)
        : this.#moveRun(memory, at, end);
    }
    this.#segments[number] = this.#memories[number] = undefined;
    this.#freeNumbers.push(number);
    spares.give(memory);
  }

  /** Moves as many adjacent live records as the head takes, in one copy. @returns Their bytes. */
  #moveRun(from: Buffer, start: number, end: number): number {
    const number = this.#headWithRoom(readU32(from, start + 4));
    const head = this.#segments[number]!;
    let bytes = 0;
    while (start + bytes < end && readU32(from, start + bytes) !== FREED) {
      const size = readU32(from, start + bytes + 4);
      if (!fits(head, bytes + size)) break;
      bytes += size;
    }
    from.copy(head.memory, head.end, start, start + bytes);
    const first = number * MAX_SEGMENT_BYTES + head.end + HEADER_BYTES;
    head.end += bytes;
    head.liveBytes += bytes;
    for (let at = 0; at < bytes; at += readU32(from, start + at + 4)) {
      this.#moved(readU32(from, start + at), first + at);
    }
    return bytes;
  }
}

/** The last byte stays free, since the address of an empty record must lie inside its segment. */
function fits({ memory, end }: Segment, size: number): boolean {
  return end + size < memory.length;
}
