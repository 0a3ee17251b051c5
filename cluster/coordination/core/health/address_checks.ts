/**
 * Decides whether peers reach a member at its advertised address. A member cannot find that out
 * alone: behind a port mapping, its own address leads to itself and every other host's elsewhere.
 *
 * A member visits a peer at an address that works, such as a seed. The peer dials the visitor's
 * advertised address, and the visitor dials the peer's. Each tells the other what it has found.
 *
 * @module
 */
import { oneOf, optional, record, type Shape, text, tuple } from "../../../../kit/pure/shapes.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";

/** What to do about an advertised address that peers do not reach. */
export const ADVERTISE_REMEDY =
  "set CK_ADVERTISE or 'advertiseAddr' to an address that the others can dial, such as the host's with the published port";

/** A process, and the address that it advertises. */
export interface Claimant {
  readonly processId: string;
  readonly clusterName: string;
  readonly addr: string;
}

/** What a peer has found at an advertised address. */
export type Finding = "reached" | "otherProcess" | "refused" | "silent";

/** The request and the response of a visit. */
export interface Visit extends Claimant {
  /** The sender's latest finding about the receiver, and the process that it is about. */
  readonly found?: readonly [processId: string, finding: Finding];
}

const CAUSES: Readonly<Record<Exclude<Finding, "reached">, string>> = {
  otherProcess: "another process answers there",
  refused: "the connection is refused",
  silent: "nothing answers there",
};

/** The pause between two rounds of visits, and before the first. */
export const ROUND_MS = 1_500;
/** One or two failures also occur while a process starts, stops or stalls. */
const FAILURES = 3;
/** A finding lasts for several rounds whose dials time out. */
const FINDING_TTL_MS = 20_000;
const MAX_BACKOFF_MS = 60_000;
const MAX_VISITS = 3;
const MAX_WITNESSES = 64;
const MAX_TEXT_LENGTH = 1_024;

interface Target {
  /** `Infinity` once both addresses are confirmed. */
  dueMs: number;
  backoffMs: number;
}

interface Failure {
  readonly finding: Exclude<Finding, "reached">;
  readonly count: number;
  readonly atMs: number;
}

/** One member's schedule of visits, and its peers' findings about its address. */
export class AddressChecks {
  #targets = new Map<string, Target>();
  /** By the process that has reported them. */
  readonly #failures = new Map<string, Failure>();

  /** The addresses to visit now, of those at which peers may be. */
  due(addrs: readonly string[], nowMs: number): readonly string[] {
    const before = this.#targets;
    this.#targets = new Map(
      addrs.map((addr) => [addr, before.get(addr) ?? { dueMs: nowMs, backoffMs: ROUND_MS }]),
    );
    return [...this.#targets].filter(([, { dueMs }]) => dueMs <= nowMs)
      .sort(([, a], [, b]) => a.dueMs - b.dueMs).slice(0, MAX_VISITS).map(([addr]) => addr);
  }

  /**
   * Records the end of a visit.
   *
   * @param outcome `unanswered` proves nothing.
   */
  visited(addr: string, outcome: "settled" | "failed" | "unanswered", nowMs: number): void {
    const target = this.#targets.get(addr);
    if (target === undefined) return;
    const isSilent = outcome === "unanswered";
    target.dueMs = outcome === "settled" ? Infinity : nowMs + (isSilent ? target.backoffMs : 0);
    target.backoffMs = isSilent ? Math.min(2 * target.backoffMs, MAX_BACKOFF_MS) : ROUND_MS;
  }

  /** Records what another process has found at this member's address. */
  reported(witness: string, finding: Finding, nowMs: number): void {
    const before = this.#failures.get(witness);
    this.#failures.delete(witness);
    if (finding === "reached") return;
    const count = before !== undefined && isRecent(before, nowMs) ? before.count + 1 : 1;
    trimOldest(this.#failures.set(witness, { finding, count, atMs: nowMs }), MAX_WITNESSES);
  }

  /** Cause and remedy, while a peer keeps failing to reach this member at `addr`. */
  problem(addr: string, nowMs: number): string | undefined {
    for (const failure of this.#failures.values()) {
      if (failure.count < FAILURES || !isRecent(failure, nowMs)) continue;
      const remedy = failure.finding === "otherProcess" ? "" : "open that port, or ";
      return `a peer does not reach this member at its advertised address ${addr}, as ${
        CAUSES[failure.finding]
      }: ${remedy}${ADVERTISE_REMEDY}`;
    }
    return undefined;
  }
}

function isRecent({ atMs }: Failure, nowMs: number): boolean {
  return nowMs - atMs < FINDING_TTL_MS;
}

/** Whether a received value is a {@link Finding}. */
export const isFinding: Shape = /* @__PURE__ */ oneOf(
  "reached",
  "otherProcess",
  "refused",
  "silent",
);

const shortText: Shape = (value) => text(value) && (value as string).length <= MAX_TEXT_LENGTH;
const isVisit = /* @__PURE__ */ record({
  processId: shortText,
  clusterName: shortText,
  addr: shortText,
  found: /* @__PURE__ */ optional(/* @__PURE__ */ tuple(shortText, isFinding)),
});

/** Validates a received visit. Returns `undefined` if it is malformed. */
export function readVisit(value: unknown): Visit | undefined {
  return isVisit(value) ? value as Visit : undefined;
}
