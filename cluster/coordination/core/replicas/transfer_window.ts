import type { Move } from "../../placement/mod.ts";

const MIN_TRANSFERS = 2;
const MAX_TRANSFERS = 32;
const PERIOD_MS = 1_000;
/** A move spends about eight round trips on commits and handshakes. This leaves most of its time for data. */
const PERIOD_ROUND_TRIPS = 30;
const MAX_PERIOD_MS = 5_000;
/** The limit starts at one transfer for this much of the round trip. */
const ROUND_TRIP_MS_PER_TRANSFER = 2.5;
/** Fewer could mistake a dial or a busy event loop for distance. */
const MIN_SAMPLES = 4;
const FIRST_PINGS_INTERVAL_MS = 100;
const PING_INTERVAL_MS = 1_000;
/** A member's round trip is forgotten when it has had no transfer for this long. */
const ROUND_TRIP_TTL_MS = 10_000;

const endsOf = ({ to, sources }: Move) => [to, ...sources.slice(0, 1)];

/**
 * Limits each member's concurrent transfers to the number that a sender completed in the last second.
 * Small partitions then share commits, and large ones move two at a time, which leaves room for writes.
 *
 * Between distant members, two transfers would mostly wait. The limit is therefore also at least the
 * number that a sender or receiver completed in the last 30 round trips, and it starts higher.
 */
export class TransferWindow {
  #running: readonly Move[] = [];
  #completed: { readonly atMs: number; readonly move: Move }[] = [];
  /** From the controller, by member name. */
  readonly #roundTrips = new Map<
    string,
    { pingedMs: number; shortestMs: number; samples: number }
  >();

  /** Takes the transfers in progress, and returns the limit. */
  update(running: readonly Move[], nowMs: number): number {
    const keyOf = ({ partition, to }: Move) => `${partition} ${to}`;
    const keys = new Set(running.map(keyOf));
    this.#completed = this.#completed.filter(({ atMs }) => nowMs - atMs < MAX_PERIOD_MS);
    for (const move of this.#running) {
      if (!keys.has(keyOf(move))) this.#completed.push({ atMs: nowMs, move });
    }
    this.#running = running;
    const within = (periodMs: (move: Move) => number) =>
      this.#completed.flatMap(({ atMs, move }) => nowMs - atMs < periodMs(move) ? move : []);
    const senders = within(() => PERIOD_MS).map(({ sources }) => sources[0]);
    const ends = within((move) => PERIOD_ROUND_TRIPS * this.#roundTripMs(endsOf(move))).flatMap(
      endsOf,
    );
    const longestMs = this.#roundTripMs([...this.#roundTrips.keys()]);
    const initial = Math.floor(longestMs / ROUND_TRIP_MS_PER_TRANSFER);
    return Math.min(
      MAX_TRANSFERS,
      Math.max(MIN_TRANSFERS, initial, ...countsOf(senders), ...countsOf(ends)),
    );
  }

  /**
   * The names of the members whose round trip the caller should measure now.
   *
   * @param joining Members that will receive transfers. Measuring them early lets the first ones start together.
   */
  duePings(nowMs: number, joining: readonly string[] = []): readonly string[] {
    for (const [name, { pingedMs }] of this.#roundTrips) {
      if (nowMs - pingedMs > ROUND_TRIP_TTL_MS) this.#roundTrips.delete(name);
    }
    return [...joining, ...this.#running.flatMap(endsOf)].filter((name) => {
      const known = this.#roundTrips.get(name) ??
        { pingedMs: -Infinity, shortestMs: Infinity, samples: 0 };
      const intervalMs = known.samples < MIN_SAMPLES ? FIRST_PINGS_INTERVAL_MS : PING_INTERVAL_MS;
      if (nowMs - known.pingedMs < intervalMs) return false;
      this.#roundTrips.set(name, { ...known, pingedMs: nowMs });
      return true;
    });
  }

  /** @returns Whether the member's round trip has just become known. */
  pinged(name: string, roundTripMs: number): boolean {
    const known = this.#roundTrips.get(name);
    if (known === undefined) return false;
    known.shortestMs = Math.min(known.shortestMs, roundTripMs);
    return ++known.samples === MIN_SAMPLES;
  }

  #roundTripMs(names: readonly string[]): number {
    const known = names.flatMap((name) => this.#roundTrips.get(name) ?? []);
    return Math.max(
      0,
      ...known.map(({ samples, shortestMs }) => samples < MIN_SAMPLES ? 0 : shortestMs),
    );
  }
}

function countsOf(names: readonly (string | undefined)[]): number[] {
  return [...Map.groupBy(names, (name) => name).values()].map(({ length }) => length);
}
