/**
 * The document's single writer. It batches pending commands into one write.
 *
 * @module
 */
import { InvariantError } from "../../../kit/pure/assert.ts";
import { type Change, MAX_SWAP_BYTES } from "./key_value.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { Clock } from "../../../kit/clock.ts";
import type { Faults } from "../../../kit/faults.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { Command, Outcome } from "../core/commands.ts";
import type { ControllerKey } from "./controller_key.ts";
import { type Document, withCommand } from "./core/history.ts";
import { changesOf, type Keys } from "./document.ts";
import type { Timing } from "../core/timing.ts";

/** Options of {@link DocumentWriter}. */
export interface DocumentWriterOptions {
  readonly key: ControllerKey;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly timing: Timing;
  readonly logger: Logger;
  readonly tolerate: Faults["tolerate"];
  /** Called with each committed document. */
  readonly written: (document: Document) => void;
}

interface Proposal {
  readonly command: Command;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  readonly document: Document;
  readonly changes: readonly Change[];
  /** Outcomes of a prefix of the pending commands. */
  readonly outcomes: readonly Outcome[];
}

/** Minimum interval between the controller's writes, and between its reads. */
export const MIN_INTERVAL_MS = 50;
/** Limits user data, to reserve space for the controller's own changes. */
const MAX_ADDED_BYTES = 1_200 * 1024;
const ADDING: readonly Command["type"][] = [
  "join",
  "update",
  "set",
  "configureStore",
  "configureQueue",
];

/** Writes for one term. */
export class DocumentWriter {
  readonly #options: DocumentWriterOptions;
  readonly #waiting: Proposal[] = [];
  #wake: () => void = () => {};
  #stopped = false;
  #warned = false;
  #isBeatDue = false;

  constructor(options: DocumentWriterOptions) {
    this.#options = options;
    options.key.signal.addEventListener("abort", () => this.stop());
  }

  /**
   * @throws {Error} While the service rejects writes, so that retries do not pile up, and when the term
   * ends.
   */
  propose(command: Command): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const { problem } = this.#options.key;
      if (problem !== undefined || this.#stopped) throw problem ?? new Error("the term is over");
      this.#waiting.push({ command, resolve, reject });
      this.#wake();
    });
  }

  /** Writes the next heartbeat early. */
  beat(): void {
    this.#isBeatDue = true;
    this.#wake();
  }

  /** Ends `run()` after the pending write. */
  stop(): void {
    this.#stopped = true;
    this.#wake();
  }

  /**
   * Continues from the stored document, and writes heartbeats while idle.
   *
   * @throws {Error} When the key is lost.
   */
  async run(document: Document): Promise<void> {
    const { key, clock, timing, written } = this.#options;
    try {
      for (let lastMs = clock.now(); !this.#stopped;) {
        await pause(clock, lastMs + MIN_INTERVAL_MS - clock.now(), key.signal);
        await this.#idle(lastMs + timing.beatMs);
        lastMs = clock.now();
        this.#isBeatDue = false;
        const batch = this.#batch(document, this.#waiting.length);
        await key.write(batch.changes);
        if (batch.document !== document) written(document = batch.document);
        this.#waiting.splice(0, batch.outcomes.length)
          .forEach(({ resolve }, at) => resolve(batch.outcomes[at]!));
      }
    } finally {
      this.#stopped = true;
      for (const { reject } of this.#waiting.splice(0)) reject(new Error("the term is over"));
    }
  }

  async #idle(untilMs: number): Promise<void> {
    if (this.#waiting.length > 0 || this.#isBeatDue || this.#stopped) return;
    const { clock } = this.#options;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await promise.finally(clock.setTimer(untilMs - clock.now(), resolve));
  }

  /** Batches `count` commands, or fewer if the result would exceed the limits of a swap. */
  #batch(before: Document, count: number): Batch {
    const { keys, logger } = this.#options;
    const commands = this.#waiting.slice(0, count).map(({ command }) => command);
    let document = before;
    const outcomes = commands.map((command): Outcome => {
      try {
        const reduced = withCommand(document, command);
        document = reduced.document;
        return reduced.outcome;
      } catch (error) {
        // Only the controller reduces, so a refusal cannot make members diverge.
        if (error instanceof InvariantError) this.#options.tolerate("a command", error);
        return { done: false, reason: "outdated" }; // or a required field is missing
      }
    });
    if (document === before) return { document, changes: [], outcomes };
    const changes = changesOf(keys, before.state, document);
    const adds = commands.some(({ type }) => ADDING.includes(type));
    const maxBytes = adds ? MAX_ADDED_BYTES : MAX_SWAP_BYTES;
    const large = changes.find(([, value]) => (value?.length ?? 0) > maxBytes);
    if (large === undefined) return { document, changes, outcomes };
    if (count > 1) return this.#batch(before, count >> 1);
    if (large[0] === keys.state && !this.#warned) {
      this.#warned = true;
      logger.error(
        `refuses changes that make ${keys.state} larger than ${maxBytes} bytes: give members less 'metadata'`,
      );
    }
    return { document: before, changes: [], outcomes: [{ done: false, reason: "tooLarge" }] };
  }
}
