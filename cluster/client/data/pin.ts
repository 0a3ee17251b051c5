import type { Clock } from "../../../kit/clock.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import type { Link } from "./link.ts";

/** A closing member serves its clients for this long. An earlier request may also be waiting for a later one. */
const MAX_WAIT_MS = 2_000;

/** The requests on one link. */
interface Flight {
  readonly link: Link | undefined;
  count: number;
  ended?: Promise<unknown>;
  onEnded?: () => void;
}

/** Keeps the unfinished requests of one `orderKey` in order while their session changes its link. */
export class Pin {
  /** The number of those requests, sent or not. */
  count: number = 0;
  #flight: Flight;

  constructor(link: Link | undefined) {
    this.#flight = { link, count: 0 };
  }

  /** The link of the latest request. */
  get link(): Link | undefined {
    return this.#flight.link;
  }

  /** What a request must await before it takes a link. It cannot follow the others to a closing member. */
  turnOn(link: Link, clock: Clock): Promise<unknown> | undefined {
    const flight = this.#flight;
    if (flight.link === link || !flight.link?.isClosing) return undefined;
    if (flight.count === 0) return flight.ended;
    return flight.ended ??= within(
      clock,
      MAX_WAIT_MS,
      new Promise<void>((resolve) => flight.onEnded = resolve),
    );
  }

  /** Notes a request that has just been sent. */
  add(link: Link, response: Promise<unknown>): void {
    if (link !== this.link) this.#flight = { link, count: 0 };
    const flight = this.#flight;
    const end = (): void => void (--flight.count === 0 && flight.onEnded?.());
    flight.count++;
    response.then(end, end);
  }
}
