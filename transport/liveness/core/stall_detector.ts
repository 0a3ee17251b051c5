/**
 * Decides when a connection is dead.
 *
 * Silence alone proves nothing: the peer may be blocked, and a new connection would then be just as
 * silent. A silent connection is therefore first pinged. Then its peer is checked over a new socket.
 * The connection is replaced only if the peer responds there while the connection stays silent, or
 * if the peer's host accepts no socket for a long time.
 *
 * Time is counted in ticks, so that a pause of this process counts against no connection.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";

export const TICK_MS = 250;
/** A connection is pinged once sent data has had no response for this long, */
const UNANSWERED_MS = 750;
/** or once nothing has arrived for this long. Members probe each other more often. */
const IDLE_MS = 3_000;
/** The time from a ping to the first check of the peer. */
const PING_MS = 500;
/** How long a connection may stay silent after its peer has responded to a check. */
const MIN_GRACE_MS = 1_000;
const MAX_GRACE_MS = 8_000;
/** On a congested link, the grace period is this many round trips of the check. */
const GRACE_ROUND_TRIPS = 4;
/** If a connection stalls this soon after a replacement, that did not help, and the grace period doubles. */
const RELAPSE_MS = 5_000;
/** A connection to a host that accepts no socket is given up after this much silence. */
const UNREACHABLE_MS = 15_000;
const MAX_BACKOFFS = 4_096;

/** The activity of one connection, whose identity is this object's. */
export interface Activity {
  readonly peer: string;
  /** Whether anything has arrived since the last tick. */
  readonly hasReceived: boolean;
  /** Whether anything was sent since the last arrival. */
  readonly isUnanswered: boolean;
}

/** The outcome of a check. `blocked`: the host accepted the socket, and the process did not respond. */
export type CheckResult = { readonly roundTripMs: number } | "blocked" | "unreachable";

export type Input<C> =
  /** Every {@link TICK_MS} while there are connections, with all of them. */
  | { readonly type: "tick"; readonly connections: Iterable<C> }
  | { readonly type: "checked"; readonly peer: string; readonly result: CheckResult };

export type Effect<C> =
  | { readonly type: "ping" | "replace"; readonly connection: C }
  /** Must be followed by one `checked`. */
  | { readonly type: "check"; readonly peer: string };

interface Silence {
  forMs: number;
  unansweredMs: number;
  ping?: { readonly afterMs: number; readonly atMs: number };
  replaceAfterMs?: number;
}

interface Backoff {
  readonly replacedAtMs: number;
  readonly graceMs: number;
}

/** Judges from the activity of connections which of them are dead. */
export class StallDetector<C extends Activity> {
  readonly #silences = new WeakMap<C, Silence>();
  /** The checks in progress, by peer. Each decides only on connections that were pinged before it began. */
  readonly #checks = new Map<string, readonly Silence[]>();
  readonly #backoffs = new Map<string, Backoff>();

  step(input: Input<C>, nowMs: number): readonly Effect<C>[] {
    if (input.type === "tick") return this.#tick(input.connections, nowMs);
    this.#checked(input.peer, input.result);
    return [];
  }

  #tick(connections: Iterable<C>, nowMs: number): readonly Effect<C>[] {
    const effects: Effect<C>[] = [];
    const suspects = new Map<string, Silence[]>();
    for (const connection of connections) {
      const { peer } = connection;
      const silence = this.#advance(connection);
      if (silence === undefined) continue;
      if (silence.ping === undefined) {
        if (silence.unansweredMs < UNANSWERED_MS && silence.forMs < IDLE_MS) continue;
        silence.ping = { afterMs: silence.forMs, atMs: nowMs };
        effects.push({ type: "ping", connection });
      } else if (silence.replaceAfterMs !== undefined) {
        if (silence.forMs < silence.replaceAfterMs) continue;
        const backoff = { replacedAtMs: nowMs, graceMs: this.#graceMs(peer, silence) };
        trimOldest(this.#backoffs.set(peer, backoff), MAX_BACKOFFS);
        effects.push({ type: "replace", connection });
      } else if (silence.forMs - silence.ping.afterMs >= PING_MS && !this.#checks.has(peer)) {
        if (!suspects.has(peer)) suspects.set(peer, []);
        suspects.get(peer)!.push(silence);
      }
    }
    for (const [peer, silences] of suspects) {
      this.#checks.set(peer, silences);
      effects.push({ type: "check", peer });
    }
    return effects;
  }

  #advance(connection: C): Silence | undefined {
    if (connection.hasReceived) return void this.#silences.delete(connection);
    const silence = this.#silences.get(connection) ?? { forMs: 0, unansweredMs: 0 };
    this.#silences.set(connection, silence);
    silence.forMs += TICK_MS;
    if (connection.isUnanswered) silence.unansweredMs += TICK_MS;
    return silence;
  }

  #checked(peer: string, result: CheckResult): void {
    const silences = this.#checks.get(peer);
    assert(silences !== undefined, "a result belongs to a check in progress");
    this.#checks.delete(peer);
    if (result === "blocked") return;
    for (const silence of silences) {
      if (result !== "unreachable") {
        const linkMs = Math.min(GRACE_ROUND_TRIPS * result.roundTripMs, MAX_GRACE_MS);
        silence.replaceAfterMs = silence.forMs + Math.max(linkMs, this.#graceMs(peer, silence));
      } else if (silence.forMs >= UNREACHABLE_MS) silence.replaceAfterMs = silence.forMs;
    }
  }

  #graceMs(peer: string, { ping }: Silence): number {
    assert(ping !== undefined, "no connection is replaced without a ping");
    const backoff = this.#backoffs.get(peer);
    if (backoff === undefined) return MIN_GRACE_MS;
    const workedMs = ping.atMs - ping.afterMs + TICK_MS - backoff.replacedAtMs;
    // Connections that were already silent at the last replacement failed in the same incident.
    if (workedMs <= 0) return backoff.graceMs;
    return workedMs < RELAPSE_MS ? Math.min(2 * backoff.graceMs, MAX_GRACE_MS) : MIN_GRACE_MS;
  }
}
