/**
 * The record of a result that the session table could not keep.
 *
 * @module
 */
import { wordOf } from "../../kit/pure/words.ts";

const MAX_CAUSE_CHARS = 200;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Stands in for the result of an applied command, when a duplicate cannot be given it. */
export class LostResult {
  /** The state machine had the command on disk, so it was not applied again after a restart. */
  static readonly SKIPPED: LostResult = /* @__PURE__ */ new LostResult("");
  /** The codec's error message, or "" for {@link SKIPPED}. Errors are too large to retain. */
  readonly #message: string;

  constructor(message: string) {
    this.#message = message;
  }

  /** Records an error of the result codec. */
  static of(error: unknown): LostResult {
    return new LostResult(wordOf(error).slice(0, MAX_CAUSE_CHARS) || "unknown error");
  }

  /** Reads the output of {@link encode}. */
  static decode(bytes: Uint8Array): LostResult {
    return bytes.length === 0 ? LostResult.SKIPPED : new LostResult(decoder.decode(bytes));
  }

  encode(): Uint8Array {
    return encoder.encode(this.#message);
  }

  /** The codec's error, if it failed. */
  get cause(): Error | undefined {
    return this.#message === "" ? undefined : new Error(this.#message);
  }

  /** The explanation for the caller. */
  get detail(): string {
    return `the command was applied once, but ${
      this.#message === ""
        ? "its result did not survive a member's restart; read the state instead"
        : `the result codec failed (${this.#message}); give the state machine a 'results' codec that handles this result`
    }`;
  }
}
