/**
 * Revokes and reports the access that an external service gives others to the cluster's keys or data.
 *
 * @module
 */
import type { Logger } from "../../../kit/logger.ts";
import type { KeyValue } from "./key_value.ts";

/** Short enough that an operator sees the effect of the remedy. */
const EXPOSED_INTERVAL_MS = 10_000;
/** Grants rarely change, and providers charge for traffic. */
const INTERVAL_MS = 60_000;

type Audited = Pick<KeyValue, "service" | "exposures" | "revokeExposures">;

/** Repeats {@link KeyValue.exposures}, and logs each finding once, and the end of all. */
export class AccessAudit {
  /** The result of the last audit that succeeded. */
  findings: readonly string[] = [];
  readonly #keyValue: Audited;
  readonly #logger: Logger;
  #dueMs = -Infinity;

  constructor(keyValue: Audited, logger: Logger) {
    this.#keyValue = keyValue;
    this.#logger = logger;
  }

  /** Starts an audit if one is due. The other calls to the service report an outage. */
  tick(nowMs: number): Promise<void> | undefined {
    if (nowMs < this.#dueMs) return undefined;
    this.#dueMs = Infinity;
    if (this.#keyValue.exposures === undefined) return undefined;
    return this.#audit().finally(() => {
      this.#dueMs = nowMs + (this.findings.length > 0 ? EXPOSED_INTERVAL_MS : INTERVAL_MS);
    });
  }

  async #audit(): Promise<void> {
    for (const text of await this.#keyValue.revokeExposures?.().catch(() => []) ?? []) {
      this.#logger.warn(`${text}, through which others may have read or changed this cluster`);
    }
    await this.#keyValue.exposures!().then((found) => this.#report(found), () => {});
  }

  #report(found: readonly string[]): void {
    const before = this.findings;
    this.findings = found;
    for (const text of found) if (!before.includes(text)) this.#logger.warn(text);
    if (found.length > 0 || before.length === 0) return;
    const { name } = this.#keyValue.service;
    this.#logger.warn(`${name} no longer grants this cluster's tables to a public role`);
  }
}
