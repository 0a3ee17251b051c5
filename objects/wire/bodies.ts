/**
 * Bodies of requests and responses on a link. Each has credit of its own, so a slow reader stops its writer and nobody else.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";
import { joined } from "../../transport/_joined.ts";
import type { Link } from "./link.ts";
import type { Message } from "./messages.ts";

/** So much of a body may be under way. */
export const CREDIT_BYTES: number = 256 * 1024;

/** A body that arrives. */
export class Inflow {
  readonly #link: Link;
  readonly #id: number;
  readonly #forget: () => void;
  #chunks: Uint8Array[] = [];
  #isWhole: boolean | undefined;
  #takenBytes = 0;
  #wake: (() => void) | undefined;

  constructor(link: Link, id: number, forget: () => void) {
    this.#link = link;
    this.#id = id;
    this.#forget = forget;
  }

  push(bytes: Uint8Array): void {
    this.#chunks.push(bytes);
    this.#wake?.();
  }

  end(isWhole: boolean): void {
    this.#isWhole ??= isWhole;
    this.#forget();
    this.#wake?.();
  }

  /** Wants no more of it. */
  cancel(): void {
    if (this.#isWhole === undefined) this.#link.send({ type: "cancel", id: this.#id });
    this.end(false);
  }

  /** For a `Request` or a `Response`: the bytes if all are here, which costs far less than a stream. Once. */
  body(): BodyInit {
    if (this.#isWhole) return joined(this.#chunks) as Uint8Array<ArrayBuffer>;
    return new ReadableStream<Uint8Array>({
      pull: (controller) => this.#pull(controller),
      cancel: () => this.cancel(),
    }, { highWaterMark: 0 });
  }

  async #pull(controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> {
    if (this.#chunks.length === 0 && this.#isWhole === undefined) {
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    if (this.#chunks.length === 0) {
      if (this.#isWhole) return controller.close();
      const message = "Cannot read the body as it was broken off";
      return controller.error(new ClusterError("brokenOff", message, { outcome: "unknown" }));
    }
    for (const chunk of this.#chunks.splice(0)) {
      this.#takenBytes += chunk.length;
      controller.enqueue(chunk);
    }
    if (this.#takenBytes < CREDIT_BYTES / 4) return;
    this.#link.send({ type: "credit", id: this.#id, bytes: this.#takenBytes });
    this.#takenBytes = 0;
  }
}

/** Options of {@link Bodies.send}. */
export interface OutflowOptions {
  readonly id: number;
  readonly body: ReadableStream<Uint8Array>;
  /** Sends a piece or the end, now or later, in order. */
  readonly emit: (message: Message<"chunk" | "end">) => void;
}

/** A body that leaves. It is not touched before it has credit, so that until then it can be sent elsewhere. */
export class Outflow {
  readonly #options: OutflowOptions;
  readonly #forget: () => void;
  #reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #creditBytes = 0;
  #isOver = false;
  #wake: (() => void) | undefined;

  constructor(options: OutflowOptions, forget: () => void) {
    this.#options = options;
    this.#forget = forget;
  }

  credit(bytes: number): void {
    this.#creditBytes += bytes;
    if (this.#reader !== undefined) return this.#wake?.();
    this.#pump().then(() => this.end(true), () => this.end(false));
  }

  /** Idempotent. */
  end(isWhole: boolean): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#forget();
    this.#wake?.();
    if (!isWhole) this.#reader?.cancel().catch(() => {});
    this.#options.emit({ type: "end", id: this.#options.id, isWhole });
  }

  async #pump(): Promise<void> {
    const { id, body, emit } = this.#options;
    const reader = this.#reader = body.getReader();
    for (let read = await reader.read(); !read.done; read = await reader.read()) {
      // Bun takes texts in a body.
      const all = typeof read.value === "string"
        ? new TextEncoder().encode(read.value)
        : read.value;
      if (!(all instanceof Uint8Array)) throw new TypeError("A body must consist of bytes");
      for (let at = 0; at < all.length;) {
        if (this.#creditBytes === 0) await new Promise<void>((resolve) => this.#wake = resolve);
        if (this.#isOver) return;
        const bytes = new Uint8Array(all.subarray(at, at + this.#creditBytes));
        at += bytes.length;
        this.#creditBytes -= bytes.length;
        emit({ type: "chunk", id, bytes });
      }
    }
  }
}

/** The bodies under way at one end of a link, by the number of their request. */
export class Bodies {
  readonly #link: Link;
  readonly #inflows = new Map<number, Inflow>();
  readonly #outflows = new Map<number, Outflow>();

  constructor(link: Link) {
    this.#link = link;
  }

  get size(): number {
    return this.#inflows.size + this.#outflows.size;
  }

  expect(id: number): Inflow {
    const inflow = new Inflow(this.#link, id, () => this.#inflows.delete(id));
    this.#inflows.set(id, inflow);
    return inflow;
  }

  send(options: OutflowOptions): Outflow {
    const outflow = new Outflow(options, () => this.#outflows.delete(options.id));
    this.#outflows.set(options.id, outflow);
    return outflow;
  }

  /** Takes a message, if it is about a body. */
  receive(message: Message): void {
    switch (message.type) {
      case "chunk":
        return this.#inflows.get(message.id)?.push(message.bytes as Uint8Array);
      case "end":
        return this.#inflows.get(message.id)?.end(message.isWhole);
      case "credit":
        return this.#outflows.get(message.id)?.credit(message.bytes);
      case "cancel":
        return this.#outflows.get(message.id)?.end(false);
    }
  }

  /** Breaks off both bodies of a request. */
  breakOff(id: number): void {
    this.#inflows.get(id)?.cancel();
    this.#outflows.get(id)?.end(false);
  }

  /** Breaks off all. */
  close(): void {
    for (const id of [...this.#inflows.keys(), ...this.#outflows.keys()]) this.breakOff(id);
  }
}
