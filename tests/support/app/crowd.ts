/**
 * Visitors who come and go. Most make 1 to 20 requests, and one in a hundred up to 200.
 *
 * @module
 */

/** One visit. */
export interface Visit {
  /** Unique in this process. */
  readonly id: number;
  requestsLeft: number;
}

let lastId = 0;

function arrive(): Visit {
  const requests = Math.random() < 0.01 ? 21 + Math.random() * 180 : 21 ** Math.random();
  return { id: ++lastId, requestsLeft: Math.floor(requests) };
}

/** A fixed number of visitors at a time. The more there are, the further apart are the requests of each. */
export class Crowd {
  readonly #present: Visit[];

  constructor(size: number) {
    this.#present = Array.from({ length: size }, arrive);
  }

  /** Chooses the visit that makes the next request. */
  next(): Visit {
    const at = Math.floor(Math.random() * this.#present.length);
    const visit = this.#present[at]!;
    if (--visit.requestsLeft === 0) this.#present[at] = arrive();
    return visit;
  }
}
