/**
 * Streams request and response bodies over a link. Each has its own flow-control credit, so a slow
 * reader blocks only its own writer.
 *
 * @module
 */
import { ClusterError } from "../../../coordination/errors.ts";
import { joined } from "../../../../kit/pure/joined.ts";
import type { Link } from "./link.ts";
import type { Message } from "./messages.ts";

/** The flow-control window of one body. */
export const CREDIT_BYTES: number = 256 * 1024;

/** A link and the bodies that stream on it. */
export interface Channel {
  readonly link: Link;
  readonly bodies: Bodies;
}

/** The receiving end of a body. */
export class IncomingBody {
  readonly #link: Link;
  readonly #id: number;
  readonly #unregister: () => void;
  #chunks: Uint8Array[] = [];
  #isWhole: boolean | undefined;
  #consumedBytes = 0;
  #wake: (() => void) | undefined;

  constructor(link: Link, id: number, unregister: () => void) {
    this.#link = link;
    this.#id = id;
    this.#unregister = unregister;
  }

  push(bytes: Uint8Array): void {
    this.#chunks.push(bytes);
    this.#wake?.();
  }

  end(isWhole: boolean): void {
    this.#isWhole ??= isWhole;
    this.#unregister();
    this.#wake?.();
  }

  /** Tells the sender to stop. */
  cancel(): void {
    if (this.#isWhole === undefined) this.#link.send({ type: "cancel", id: this.#id });
    this.end(false);
  }

  /**
   * The bytes if all have arrived, which is far cheaper than a stream; otherwise a stream. Call
   * once.
   */
  body(): BodyInit {
    if (this.#isWhole) return joined(this.#chunks) as Uint8Array<ArrayBuffer>;
    return new ReadableStream<Uint8Array>(
      { pull: (controller) => this.#pull(controller), cancel: () => this.cancel() },
      { highWaterMark: 0 },
    );
  }

  async #pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    if (this.#chunks.length === 0 && this.#isWhole === undefined) {
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    if (this.#chunks.length === 0) {
      if (this.#isWhole) return controller.close();
      const message = "Cannot read the body as its transfer was aborted";
      return controller.error(new ClusterError("brokenOff", message, { outcome: "unknown" }));
    }
    for (const chunk of this.#chunks.splice(0)) {
      this.#consumedBytes += chunk.length;
      controller.enqueue(chunk);
    }
    if (this.#consumedBytes < CREDIT_BYTES / 4) return;
    this.#link.send({ type: "credit", id: this.#id, bytes: this.#consumedBytes });
    this.#consumedBytes = 0;
  }
}

/** Options of {@link Bodies.send}. */
export interface OutgoingBodyOptions {
  readonly id: number;
  readonly body: ReadableStream<Uint8Array>;
  /** Sends a chunk or the end, now or later, in order. */
  readonly emit: (message: Message<"chunk" | "end">) => void;
}

/**
 * The sending end of a body. It is not read before it has credit, so until then it can be sent to
 * another owner.
 */
export class OutgoingBody {
  readonly #options: OutgoingBodyOptions;
  readonly #unregister: () => void;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #creditBytes = 0;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(options: OutgoingBodyOptions, unregister: () => void) {
    this.#options = options;
    this.#unregister = unregister;
  }

  credit(bytes: number): void {
    this.#creditBytes += bytes;
    if (this.#reader !== undefined) return this.#wake?.();
    this.#pump().then(() => this.end(true), () => this.end(false));
  }

  /** Idempotent. */
  end(isWhole: boolean): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#unregister();
    this.#wake?.();
    if (!isWhole) this.#reader?.cancel().catch(() => {});
    this.#options.emit({ type: "end", id: this.#options.id, isWhole });
  }

  async #pump(): Promise<void> {
    const { id, body, emit } = this.#options;
    const reader = this.#reader = body.getReader();
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      // Bun allows strings in a body.
      const all = typeof read.value === "string"
        ? new TextEncoder().encode(read.value)
        : read.value;
      if (!(all instanceof Uint8Array)) throw new TypeError("A body must consist of bytes");
      for (let at = 0; at < all.length;) {
        if (this.#creditBytes === 0) await new Promise<void>((resolve) => this.#wake = resolve);
        if (this.#isClosed) return;
        const bytes = new Uint8Array(all.subarray(at, at + this.#creditBytes));
        at += bytes.length;
        this.#creditBytes -= bytes.length;
        emit({ type: "chunk", id, bytes });
      }
    }
  }
}

/** The bodies in transit at one end of a link, by request id. */
export class Bodies {
  readonly #link: Link;
  readonly #incoming = new Map<number, IncomingBody>();
  readonly #outgoing = new Map<number, OutgoingBody>();

  constructor(link: Link) {
    this.#link = link;
  }

  get size(): number {
    return this.#incoming.size + this.#outgoing.size;
  }

  expect(id: number): IncomingBody {
    const incoming = new IncomingBody(this.#link, id, () => this.#incoming.delete(id));
    this.#incoming.set(id, incoming);
    return incoming;
  }

  send(options: OutgoingBodyOptions): OutgoingBody {
    const outgoing = new OutgoingBody(options, () => this.#outgoing.delete(options.id));
    this.#outgoing.set(options.id, outgoing);
    return outgoing;
  }

  /** Handles body messages and ignores others. */
  receive(message: Message): void {
    switch (message.type) {
      case "chunk":
        return this.#incoming.get(message.id)?.push(message.bytes as Uint8Array);
      case "end":
        return this.#incoming.get(message.id)?.end(message.isWhole);
      case "credit":
        return this.#outgoing.get(message.id)?.credit(message.bytes);
      case "cancel":
        return this.#outgoing.get(message.id)?.end(false);
    }
  }

  /** Aborts both bodies of a request. */
  abort(id: number): void {
    this.#incoming.get(id)?.cancel();
    this.#outgoing.get(id)?.end(false);
  }

  /** Aborts all bodies. */
  close(): void {
    for (const id of [...this.#incoming.keys(), ...this.#outgoing.keys()]) this.abort(id);
  }
}
