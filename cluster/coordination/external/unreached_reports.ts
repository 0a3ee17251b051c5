/**
 * Tells a controller through the service that a newcomer cannot reach it. A newcomer knows only the
 * controller's advertised address, so it has no other way. All newcomers share one key.
 *
 * @module
 */
import { record, text } from "../../../kit/pure/shapes.ts";
import { type Finding, isFinding } from "../core/health/address_checks.ts";
import type { Holder } from "./controller_key.ts";
import { type KeyValue, sameValue } from "./key_value.ts";

type Term = Pick<Holder, "id" | "beat">;
type Value = Uint8Array | undefined;

const isReport = /* @__PURE__ */ record({ holder: text, finding: isFinding });

/** Writes and reads the key. Each method takes its current value. */
export class UnreachedReports {
  readonly #keyValue: Pick<KeyValue, "swap">;
  readonly #key: string;
  readonly #closed = new AbortController();
  #seen: Value;
  #written: Value;
  #term: Term | undefined;
  #isWriting = false;

  constructor(keyValue: Pick<KeyValue, "swap">, key: string) {
    this.#keyValue = keyValue;
    this.#key = key;
  }

  /** Returns the finding of a new report about this term. */
  receive(value: Value, { id }: Term): Finding | undefined {
    if (!this.#isNew(value)) return undefined;
    try {
      const report = JSON.parse(new TextDecoder().decode(value));
      return isReport(report) && report.holder === id ? report.finding : undefined;
    } catch {
      return undefined;
    }
  }

  /**
   * Writes a report if the controller has shown a heartbeat since the last call, and no other
   * newcomer has written one. The other calls to the service report an outage.
   */
  async send(value: Value, term: Term, finding: Finding): Promise<void> {
    const isAlive = this.#term?.id === term.id && this.#term.beat < term.beat;
    const isReported = this.#isNew(value) && !sameValue(value, this.#written);
    this.#term = term;
    if (!isAlive || isReported || this.#isWriting) return;
    const report = JSON.stringify({ holder: term.id, beat: term.beat, finding });
    this.#written = new TextEncoder().encode(report);
    const swap = { key: this.#key, expected: value, value: this.#written, changes: [] };
    this.#isWriting = true;
    await this.#keyValue.swap(swap, this.#closed.signal).catch(() => {});
    this.#isWriting = false;
  }

  close(): void {
    this.#closed.abort();
  }

  #isNew(value: Value): boolean {
    return !sameValue(this.#seen, this.#seen = value);
  }
}
