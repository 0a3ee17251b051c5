/**
 * Who has which name in this process. A server that loads its code anew without ending (hot reload) makes a second node, and the first one
 * lives on: it answers, contends for the name, and nobody holds it any more.
 *
 * @module
 */

/** Modules are loaded anew, and this must outlive them: it is the one thing that the library keeps on `globalThis`. */
const key = Symbol.for("@ck/cluster nodes");

interface Resident {
  /** Another node with the name moved in. */
  readonly replaced: (advertiseAddr: string) => void;
}

interface WithResidents {
  [key]?: Map<string, Resident>;
}

/** Options of {@link Residence}. */
export interface ResidenceOptions extends Resident {
  readonly name: string;
  readonly clusterName: string;
  readonly advertiseAddr: string;
}

/** The name of one running node. */
export class Residence {
  readonly #options: ResidenceOptions;
  readonly #id: string;
  #replaced = false;

  /** Creates it; the name is not taken yet. */
  constructor(options: ResidenceOptions) {
    this.#options = options;
    this.#id = JSON.stringify([options.clusterName, options.name]);
  }

  /** Whether the name is another node's now: this one must not say goodbye in it. */
  get replaced(): boolean {
    return this.#replaced;
  }

  /** Takes the name, and tells who had it. */
  enter(): void {
    const residents = (globalThis as WithResidents)[key] ??= new Map();
    const before = residents.get(this.#id);
    residents.set(this.#id, this.#self);
    before?.replaced(this.#options.advertiseAddr);
  }

  /** Gives the name back, unless it is another's. */
  leave(): void {
    const residents = (globalThis as WithResidents)[key];
    if (residents?.get(this.#id) === this.#self) residents.delete(this.#id);
  }

  readonly #self: Resident = {
    replaced: (advertiseAddr) => {
      this.#replaced = true;
      this.#options.replaced(advertiseAddr);
    },
  };
}
