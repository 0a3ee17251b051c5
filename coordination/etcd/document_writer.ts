/**
 * The one writer of the document: it applies all commands that wait, and writes once.
 *
 * @module
 */
import { type Change, MOST_SWAP_BYTES } from "./client/key_value.ts";
import { pause } from "./client/pause.ts";
import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Command, Outcome } from "../core/commands.ts";
import { reduce } from "../core/reduce.ts";
import type { ControllerKey } from "./controller_key.ts";
import type { Document } from "./core/history.ts";
import { changesOf, type Keys } from "./document.ts";

/** Options of {@link DocumentWriter}. */
export interface DocumentWriterOptions {
  readonly key: ControllerKey;
  readonly keys: Keys;
  readonly clock: Clock;
  readonly leaseMs: number;
  readonly logger: Logger;
  /** Told of each document that etcd has taken. */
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
  /** Of the first so many that wait. */
  readonly outcomes: readonly Outcome[];
}

/** The controller writes no more often, and reads no more often. */
export const GAP_MS = 50;
/** What users add leaves room for what the controller must be able to write. */
const MOST_ADDED_BYTES = 1_200 * 1024;
const ADDING: readonly Command["type"][] = ["join", "update", "set"];

/** Writes for one term. */
export class DocumentWriter {
  readonly #options: DocumentWriterOptions;
  readonly #waiting: Proposal[] = [];
  #wake: () => void = () => {};
  #stopped = false;
  #warned = false;

  constructor(options: DocumentWriterOptions) {
    this.#options = options;
    options.key.signal.addEventListener("abort", () => this.stop());
  }

  /** @throws {Error} While etcd takes nothing, so that repetitions do not pile up, and when the term ends. */
  propose(command: Command): Promise<Outcome> {
    return new Promise((resolve, reject) => {
      const { problem } = this.#options.key;
      if (problem !== undefined || this.#stopped) throw problem ?? new Error("the term is over");
      this.#waiting.push({ command, resolve, reject });
      this.#wake();
    });
  }

  /** Lets `run()` end after the write under way. */
  stop(): void {
    this.#stopped = true;
    this.#wake();
  }

  /** Goes on from what etcd holds, and beats while there is nothing to write. @throws {Error} When the key is lost. */
  async run(document: Document): Promise<void> {
    const { key, clock, leaseMs, written } = this.#options;
    try {
      for (let lastMs = clock.now(); !this.#stopped;) {
        await pause(clock, lastMs + GAP_MS - clock.now(), key.signal);
        await this.#idle(lastMs + leaseMs / 8);
        lastMs = clock.now();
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
    if (this.#waiting.length > 0 || this.#stopped) return;
    const { clock } = this.#options;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    await promise.finally(clock.setTimer(untilMs - clock.now(), resolve));
  }

  /** So many commands, or fewer if etcd would not take what they make. */
  #batch(before: Document, count: number): Batch {
    const { keys, logger } = this.#options;
    const commands = this.#waiting.slice(0, count).map(({ command }) => command);
    let { state } = before;
    const outcomes = commands.map((command): Outcome => {
      try {
        const reduced = reduce(state, command, state.version + 1 - state.base);
        state = reduced.state;
        return reduced.outcome;
      } catch {
        return { done: false, reason: "outdated" }; // it lacks what its kind must have
      }
    });
    if (state === before.state) return { document: before, changes: [], outcomes };
    const document = { ...before, state };
    const changes = changesOf(keys, before.state, document);
    const adds = commands.some(({ type }) => ADDING.includes(type));
    const mostBytes = adds ? MOST_ADDED_BYTES : MOST_SWAP_BYTES;
    const large = changes.find(([, value]) => (value?.length ?? 0) > mostBytes);
    if (large === undefined) return { document, changes, outcomes };
    if (count > 1) return this.#batch(before, count >> 1);
    if (large[0] === keys.state && !this.#warned) {
      this.#warned = true;
      logger.error(
        `refuses changes that make ${keys.state} larger than ${mostBytes} bytes: give members less 'metadata'`,
      );
    }
    return { document: before, changes: [], outcomes: [{ done: false, reason: "tooLarge" }] };
  }
}
