/**
 * Fixtures of the conformance suite.
 *
 * @module
 */
import { assert, assertLess } from "@std/assert";
import { deadline, delay } from "@std/async";
import { joined } from "../../kit/pure/joined.ts";
import type { Conn, Transport } from "../transport.ts";

/** Two transports that reach each other; neither serves yet. */
export interface Fixture {
  readonly a: Transport;
  readonly b: Transport;
  /** The address of `b`. */
  readonly addrB: string;
  /** An address with no listener. */
  readonly unusedAddr: string;
  /** An address that accepts traffic and never responds. */
  readonly hanging: string;
  /** Releases all resources, including the transports. */
  close(): Promise<void>;
}

/** Registers one conformance test. */
export type ConformanceTest = (title: string, check: (fixture: Fixture) => Promise<void>) => void;

/** The timeout of each test step. */
export const STEP_TIMEOUT_MS: number = 10_000;

/** A queue of a transport's incoming traffic. */
export class Arrivals {
  readonly #packets: Uint8Array[] = [];
  readonly #conns: Conn[] = [];
  #wake = Promise.withResolvers<void>();

  constructor(transport: Transport) {
    transport.serve({
      packet: (bytes) => {
        this.#packets.push(bytes);
        this.#wake.resolve();
      },
      connection: (conn) => {
        this.#conns.push(conn);
        this.#wake.resolve();
      },
    });
  }

  packet(): Promise<Uint8Array> {
    return deadline(this.#next(this.#packets), STEP_TIMEOUT_MS);
  }

  conn(): Promise<Conn> {
    return deadline(this.#next(this.#conns), STEP_TIMEOUT_MS);
  }

  async #next<T>(arrived: T[]): Promise<T> {
    while (arrived.length === 0) {
      this.#wake = Promise.withResolvers();
      await this.#wake.promise;
    }
    return arrived.shift()!;
  }
}

/** Polls until a condition holds, or fails on timeout. */
export async function until(condition: () => boolean): Promise<void> {
  const end = performance.now() + STEP_TIMEOUT_MS;
  while (!condition()) {
    assertLess(performance.now(), end, "The condition did not come true in time");
    await delay(5);
  }
}

/** Test data in which each byte depends on its offset and the total length. */
export function pattern(length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, i) => (i * 31 + length) % 251);
}

/** Reads to the end of the stream. */
export async function readAll(conn: Conn): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for (;;) {
    const chunk = await deadline(conn.read(), STEP_TIMEOUT_MS);
    if (chunk === undefined) break;
    chunks.push(chunk);
  }
  return joined(chunks);
}

/** Reads this many bytes, which must end a chunk. */
export async function readExactly(conn: Conn, length: number): Promise<Uint8Array> {
  const all = new Uint8Array(length);
  let at = 0;
  while (at < length) {
    const chunk = await deadline(conn.read(), STEP_TIMEOUT_MS);
    assert(chunk !== undefined, `The stream ended after ${at} of ${length} bytes`);
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}
