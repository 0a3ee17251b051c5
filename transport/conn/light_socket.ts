/**
 * TCP sockets on the native APIs of Deno and Bun. Their `node:net` is written in JavaScript, and a
 * node that opens a socket to each of its peers pays several megabytes for it.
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

interface Handle {
  /** Returns the number of bytes taken. */
  write(bytes: Uint8Array): number | Promise<number>;
  close(): void;
  setNoDelay(isOn: boolean): void;
  ref(): void;
  unref(): void;
  /** Deno's half-close. */
  closeWrite?(): Promise<void>;
  /** Bun's half-close. */
  shutdown?(): void;
}

interface Runtimes {
  readonly Deno?: {
    connect(options: object): Promise<Handle & { read(into: Uint8Array): Promise<number | null> }>;
  };
  readonly Bun?: { connect(options: object): Promise<unknown> };
}

const runtimes = globalThis as unknown as Runtimes;

/** On Deno an idle socket holds its read buffer, so that is large only while data streams in. */
const IDLE_READ_BYTES = 512;
const BUSY_READ_BYTES = 64 * 1024;

/** Begins to connect. Returns `undefined` on Node, and for host names, which `node:net` resolves. */
export function nativeSocket(to: string): LightSocket | undefined {
  if (runtimes.Deno === undefined && runtimes.Bun === undefined) return undefined;
  const { host, port } = splitHostPort(to) ?? {};
  if (!host || !port || /[^\w.:[\]]/.test(to) || parseIp(host) === undefined) return undefined;
  return new NativeSocket({ hostname: host, port });
}

class NativeSocket extends EventEmitter implements LightSocket {
  writable = true;
  readonly #writes: { bytes: Uint8Array; readonly onWritten: (() => void) | undefined }[] = [];
  #handle: Handle | undefined;
  #connecting: AbortController | undefined;
  #isFlushing = false;
  #isDestroyed = false;
  #hasRef = true;

  constructor(target: Target) {
    super();
    const running = runtimes.Deno === undefined ? this.#runOnBun(target) : this.#runOnDeno(target);
    running.catch((error) => this.destroy(error));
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
    this.#handle?.close();
    this.#handle = undefined;
    queueMicrotask(() => {
      if (error) this.emit("error", error);
      this.emit("close");
    });
  }

  setNoDelay(isOn: boolean): void {
    this.#handle?.setNoDelay(isOn);
  }

  ref(): void {
    this.#hasRef = true;
    this.#handle?.ref();
  }

  unref(): void {
    this.#hasRef = false;
    this.#handle?.unref();
  }

  async #runOnDeno(target: Target): Promise<void> {
    this.#connecting = new AbortController();
    const conn = await runtimes.Deno!.connect({ ...target, signal: this.#connecting.signal });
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

  async #runOnBun(target: Target): Promise<void> {
    const close = (_: Handle, error?: unknown) => this.destroy(error);
    await runtimes.Bun!.connect({
      ...target,
      socket: {
        // Bun may connect before the caller has added its listeners.
        open: (handle: Handle) => queueMicrotask(() => this.#opened(handle)),
        data: (_: Handle, bytes: Uint8Array) => void this.emit("data", bytes),
        drain: () => void this.#flush(),
        error: close,
        close,
      },
    });
  }

  #opened(handle: Handle): void {
    if (this.#isDestroyed) return handle.close();
    this.#handle = handle;
    if (!this.#hasRef) handle.unref();
    this.emit("connect");
    void this.#flush();
  }

  async #flush(): Promise<void> {
    if (this.#isFlushing || this.#handle === undefined) return;
    this.#isFlushing = true;
    try {
      for (let next; (next = this.#writes[0]) !== undefined;) {
        const length = await this.#handle.write(next.bytes);
        if (length === next.bytes.length) this.#writes.shift()?.onWritten?.();
        else if (length > 0) next.bytes = next.bytes.subarray(length);
        else return; // Bun's buffer is full, and `drain` follows.
      }
      if (!this.writable) await (this.#handle?.closeWrite?.() ?? this.#handle?.shutdown?.());
    } catch (error) {
      this.destroy(error);
    } finally {
      this.#isFlushing = false;
    }
  }
}
