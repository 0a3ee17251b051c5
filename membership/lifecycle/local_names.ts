/**
 * The registry of node names in this process. A hot reload creates a second node while the first,
 * now unreferenced, keeps responding and competing for the name.
 *
 * @module
 */

/** Stored on `globalThis` so that the registry survives module reloads. */
const key = Symbol.for("@ck/cluster nodes");

interface NameOwner {
  /** Called when another node registers the same name. */
  readonly replaced: (advertiseAddr: string) => void;
}

interface WithNameOwners {
  [key]?: Map<string, NameOwner>;
}

/** Options of {@link LocalName}. */
export interface LocalNameOptions extends NameOwner {
  readonly name: string;
  readonly clusterName: string;
  readonly advertiseAddr: string;
}

/** The name of one running node. */
export class LocalName {
  readonly #options: LocalNameOptions;
  readonly #id: string;
  #replaced = false;

  constructor(options: LocalNameOptions) {
    this.#options = options;
    this.#id = JSON.stringify([options.clusterName, options.name]);
  }

  /** Whether another node took the name. If so, this one must not send a leave message. */
  get replaced(): boolean {
    return this.#replaced;
  }

  /** Registers the name and notifies its previous owner. */
  enter(): void {
    const owners = (globalThis as WithNameOwners)[key] ??= new Map();
    const before = owners.get(this.#id);
    owners.set(this.#id, this.#self);
    before?.replaced(this.#options.advertiseAddr);
  }

  /** Releases the name, unless another node took it. */
  leave(): void {
    const owners = (globalThis as WithNameOwners)[key];
    if (owners?.get(this.#id) === this.#self) owners.delete(this.#id);
  }

  readonly #self: NameOwner = {
    replaced: (advertiseAddr) => {
      this.#replaced = true;
      this.#options.replaced(advertiseAddr);
    },
  };
}
