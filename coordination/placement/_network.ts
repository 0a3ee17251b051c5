/**
 * Things that lie on nodes, or wait in a node of their own until there is room. To move one from `a` to `b` has a price; it is less than
 * 0 where that takes back an earlier move.
 */
export interface Network {
  /** How many nodes there are, waiting rooms included. */
  readonly nodes: number;
  /** Nodes in which something waits. */
  waiting(): readonly number[];
  /** Whether a node may hold one more. */
  hasRoom(node: number): boolean;
  /** Shows all that may go from a node to another: at least the cheapest thing for each other node. */
  expand(node: number, paths: Paths): void;
  move(thing: number, from: number, to: number): void;
  /** Takes what waits straight to nodes that have room, where that costs just this. */
  settle(price: number): void;
}

/** Prices are sums of whole numbers; the steps of a path count below them. */
const PRICE = 2 ** 20;

/** The cheapest paths from what waits to each node; of several the one with the fewest steps. */
export class Paths {
  readonly #length: Float64Array;
  readonly #from: Int32Array;
  readonly #thing: Int32Array;
  readonly #queued: Uint8Array;
  #queue: number[] = [];
  #base = 0;

  constructor(nodes: number) {
    this.#length = new Float64Array(nodes);
    this.#from = new Int32Array(nodes);
    this.#thing = new Int32Array(nodes);
    this.#queued = new Uint8Array(nodes);
  }

  /** Whether a step at this price, from the node that is being expanded, makes the path to another one shorter. */
  shortens(to: number, price: number): boolean {
    return this.#base + price * PRICE < this.#length[to]!;
  }

  /** Offers a step from the node that is being expanded. */
  offer(from: number, to: number, thing: number, price: number): void {
    if (!this.shortens(to, price)) return;
    this.#length[to] = this.#base + price * PRICE;
    this.#from[to] = from;
    this.#thing[to] = thing;
    if (this.#queued[to]) return;
    this.#queued[to] = 1;
    this.#queue.push(to);
  }

  /** Finds the cheapest path to a node with room, and its price. */
  search(network: Network): { readonly to: number; readonly price: number } | undefined {
    this.#length.fill(Infinity);
    this.#queue = [...network.waiting()];
    for (const node of this.#queue) this.#length[node] = 0;
    for (let i = 0; i < this.#queue.length; i++) {
      const node = this.#queue[i]!;
      this.#queued[node] = 0;
      this.#base = this.#length[node]! + 1;
      network.expand(node, this);
    }
    let to = -1;
    for (let node = 0; node < network.nodes; node++) {
      if (!network.hasRoom(node) || !(this.#length[node]! < Infinity)) continue;
      if (to < 0 || this.#length[node]! < this.#length[to]!) to = node;
    }
    return to < 0 ? undefined : { to, price: Math.floor(this.#length[to]! / PRICE) };
  }

  /** Moves each thing on the path to a node one step on. */
  follow(network: Network, to: number): void {
    for (let node = to; this.#length[node]! > 0;) {
      const from = this.#from[node]!;
      network.move(this.#thing[node]!, from, node);
      node = from;
    }
  }
}

/**
 * Finds room for as much of what waits as there can be, at the lowest price there can be: successive shortest paths. The first state must
 * have cost nothing; then no path is ever cheaper than the one before it, so whatever costs just that may go straight.
 */
export function fill(network: Network): void {
  const paths = new Paths(network.nodes);
  let price = 0;
  network.settle(price);
  while (network.waiting().length > 0 && hasRoom(network)) {
    const path = paths.search(network);
    if (path === undefined) return;
    if (path.price > price) {
      price = path.price;
      network.settle(price);
    } else {
      paths.follow(network, path.to);
    }
  }
}

function hasRoom(network: Network): boolean {
  for (let node = 0; node < network.nodes; node++) if (network.hasRoom(node)) return true;
  return false;
}
