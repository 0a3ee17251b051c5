/**
 * TCP sockets on Deno's native API, which cost less memory than its emulation of `node:net`.
 * `Bun.connect` would save memory too, but cannot cancel an attempt: a lost host would hold sockets
 * open, and the process alive, for minutes.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import { parseIp, splitHostPort } from "../../kit/pure/ip.ts";

/** The part of `net.Socket` that the HTTP clients use, with `connect`, `data`, `error` and `close`. */
export interface LightSocket extends EventEmitter {
  readonly writable: boolean;
  /** The bytes must not change until `onWritten`, which a socket that closes may never call. */
  write(bytes: Uint8Array, onWritten?: () => void): unknown;
  /** Closes the sending direction after the pending writes. */
  end(): unknown;
  destroy(): unknown;
  setNoDelay(isOn: boolean): unknown;
  ref(): unknown;
  unref(): unknown;
}

interface Target {
  readonly hostname: string;
  readonly port: number;
}

interface DenoConn {
  read(into: Uint8Array): Promise<number | null>;
  write(bytes: Uint8Array): Promise<number>;
  closeWrite(): Promise<void>;
  close(): void;
  setNoDelay(isOn: boolean): void;
  ref(): void;
  unref(): void;
}

interface DenoRuntime {
  connect(options: Target & { readonly signal: AbortSignal }): Promise<DenoConn>;
}

/** An idle socket holds its read buffer, so that is large only while data streams in. */
const IDLE_READ_BYTES = 512;
const BUSY_READ_BYTES = 64 * 1024;

/** Begins to connect. Returns `undefined` on other runtimes, and for host names. */
export function nativeSocket(to: string): LightSocket | undefined {
  if (!("Deno" in globalThis)) return undefined;
  const { host, port } = splitHostPort(to) ?? {};
  if (!host || !port || /[^\w.:[\]]/.test(to) || parseIp(host) === undefined) return undefined;
  return new NativeSocket({ hostname: host, port });
}

class NativeSocket extends EventEmitter implements LightSocket {
  writable = true;
  readonly #writes: { bytes: Uint8Array; readonly onWritten: (() => void) | undefined }[] = [];
  #conn: DenoConn | undefined;
  #connecting: AbortController | undefined;
  #isFlushing = false;
  #isDestroyed = false;
  #hasRef = true;

  constructor(target: Target) {
    super();
    this.#run(target).catch((error) => this.destroy(error));
  }

  write(bytes: Uint8Array, onWritten?: () => void): void {
    if (!this.writable) return;
    this.#writes.push({ bytes, onWritten });
    void this.#flush();
  }

  end(): void {
    this.writable = false;
    void this.#flush();
  }

  destroy(error?: unknown): void {
    if (this.#isDestroyed) return;
    this.#isDestroyed = true;
    this.writable = false;
    this.#writes.length = 0;
    this.#connecting?.abort();
    this.#conn?.close();
    this.#conn = undefined;
    queueMicrotask(() => {
      if (error) this.emit("error", error);
      this.emit("close");
    });
  }

  setNoDelay(isOn: boolean): void {
    this.#conn?.setNoDelay(isOn);
  }

  ref(): void {
    this.#hasRef = true;
    this.#conn?.ref();
  }

  unref(): void {
    this.#hasRef = false;
    this.#conn?.unref();
  }

  async #run(target: Target): Promise<void> {
    const { Deno } = globalThis as unknown as { Deno: DenoRuntime };
    this.#connecting = new AbortController();
    // Deno checks the signal again once connected, and would then throw without closing the socket.
    const signal = Object.assign(this.#connecting.signal, { throwIfAborted() {} });
    const conn = await Deno.connect({ ...target, signal });
    this.#connecting = undefined;
    this.#opened(conn);
    for (let buffer = new Uint8Array(IDLE_READ_BYTES); !this.#isDestroyed;) {
      const length = await conn.read(buffer);
      if (length === null || this.#isDestroyed) return this.destroy();
      this.emit("data", buffer.slice(0, length));
      const capacity = length < IDLE_READ_BYTES ? IDLE_READ_BYTES : BUSY_READ_BYTES;
      if (capacity !== buffer.length) buffer = new Uint8Array(capacity);
    }
  }

  #opened(conn: DenoConn): void {
    if (this.#isDestroyed) return conn.close();
    this.#conn = conn;
    if (!this.#hasRef) conn.unref();
    this.emit("connect");
    void this.#flush();
  }

  async #flush(): Promise<void> {
    if (this.#isFlushing || this.#conn === undefined) return;
    this.#isFlushing = true;
    try {
      for (let next; (next = this.#writes[0]) !== undefined;) {
        const length = await this.#conn.write(next.bytes);
        if (length === next.bytes.length) this.#writes.shift()?.onWritten?.();
        else next.bytes = next.bytes.subarray(length);
      }
      if (!this.writable) await this.#conn?.closeWrite();
    } catch (error) {
      this.destroy(error);
    } finally {
      this.#isFlushing = false;
    }
  }
}
