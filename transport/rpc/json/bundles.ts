/**
 * Many numbered values in one frame: `[number, value, number, value, …]`. A negative number has no value.
 *
 * @module
 */
import { microtask } from "../../../kit/scheduling/microtask.ts";
import type { Conn } from "../../transport.ts";
import { frameOfText, Frames, MAX_FRAME_BYTES } from "./frames.ts";
import type { Outbox } from "../outbox.ts";

/** A bundle is flushed at this many characters. */
const MAX_BUNDLE_LENGTH = 64 * 1024;

/** Batches the messages of one turn. */
export class Bundles {
  readonly #outbox: Outbox;
  readonly #defer: (act: () => void) => void;
  #text = "";

  constructor(outbox: Outbox, defer: (act: () => void) => void = microtask) {
    this.#outbox = outbox;
    this.#defer = defer;
  }

  /** Adds a value under a number above 0. @throws {RangeError} When it is too large. */
  push(id: number, value: unknown): void {
    const text = value === undefined ? `${-id},0` : `${id},${JSON.stringify(value)}`;
    if (text.length > MAX_FRAME_BYTES / 4) {
      this.#flush();
      return this.#outbox.push(frameOfText(0, `[${text}]`));
    }
    if (this.#text === "") this.#defer(() => this.#flush());
    this.#text += (this.#text === "" ? "[" : ",") + text;
    if (this.#text.length >= MAX_BUNDLE_LENGTH) this.#flush();
  }

  #flush(): void {
    if (this.#text !== "") this.#outbox.push(frameOfText(0, `${this.#text}]`));
    this.#text = "";
  }
}

/** Calls back for each value until the stream ends. @throws {Error} When it is reset or malformed. */
export async function readBundles(
  conn: Conn,
  onValue: (id: number, value: unknown) => void,
): Promise<void> {
  const frames = new Frames();
  for (let chunk = await conn.read(); chunk !== undefined; chunk = await conn.read()) {
    for (const { value } of frames.push(chunk)) {
      if (!Array.isArray(value)) throw new TypeError("Cannot read a frame as it must be a list");
      for (let at = 0; at < value.length; at += 2) {
        onValue(Math.abs(value[at]), value[at] > 0 ? value[at + 1] : undefined);
      }
    }
  }
}
