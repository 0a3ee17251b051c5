/**
 * A min-cost flow network. Items are assigned to nodes, or wait in source nodes for capacity.
 * Moving an item has a cost, which is negative if it undoes an earlier move.
 */
export interface Network {
  /** The node count, including sources. */
  readonly nodes: number;
  /** Sources with unassigned items. */
  waiting(): readonly number[];
  /** Whether a node may hold one more. */
  hasCapacity(node: number): boolean;
  /** Offers a node's outgoing edges: at least the cheapest item for each other node. */
  expand(node: number, paths: Paths): void;
  move(item: number, from: number, to: number): void;
  /** Assigns waiting items directly to nodes with capacity, where that costs exactly this much. */
  settle(cost: number): void;
}

/** Scales the integer costs, so that path length only breaks ties. */
const COST_SCALE = 2 ** 20;

/** The cheapest paths from the sources to each node. Ties go to the fewest edges. */
export class Paths {
  readonly #length: Float64Array;
  readonly #from: Int32Array;
  readonly #item: Int32Array;
  readonly #queued: Uint8Array;
  #queue: number[] = [];
  #base = 0;

  constructor(nodes: number) {
    this.#length = new Float64Array(nodes);
    this.#from = new Int32Array(nodes);
    this.#item = new Int32Array(nodes);
    this.#queued = new Uint8Array(nodes);
  }

  /** Whether an edge of this cost from the node being expanded shortens the path to `to`. */
  shortens(to: number, cost: number): boolean {
    return this.#base + cost * COST_SCALE < this.#length[to]!;
  }

  /** Relaxes an edge from the node being expanded. */
  offer(from: number, to: number, item: number, cost: number): void {
    if (!this.shortens(to, cost)) return;
    this.#length[to] = this.#base + cost * COST_SCALE;
    this.#from[to] = from;
    this.#item[to] = item;
    if (this.#queued[to]) return;
    this.#queued[to] = 1;
    this.#queue.push(to);
  }

  /** Finds the cheapest path to a node with capacity, and its cost. */
  search(network: Network): { readonly to: number; readonly cost: number } | undefined {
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
      if (!network.hasCapacity(node) || !(this.#length[node]! < Infinity)) continue;
      if (to < 0 || this.#length[node]! < this.#length[to]!) to = node;
    }
    return to < 0 ? undefined : { to, cost: Math.floor(this.#length[to]! / COST_SCALE) };
  }

  /** Augments along the path to a node. */
  follow(network: Network, to: number): void {
    for (let node = to; this.#length[node]! > 0;) {
      const from = this.#from[node]!;
      network.move(this.#item[node]!, from, node);
      node = from;
    }
  }
}

/**
 * Computes a min-cost maximum flow by successive shortest paths. The initial assignment must cost
 * nothing. Path costs then never decrease, so any item with the current cost can be assigned
 * directly.
 */
export function fill(network: Network): void {
  const paths = new Paths(network.nodes);
  let cost = 0;
  network.settle(cost);
  while (network.waiting().length > 0 && hasCapacity(network)) {
    const path = paths.search(network);
    if (path === undefined) return;
    if (path.cost > cost) {
      cost = path.cost;
      network.settle(cost);
    } else {
      paths.follow(network, path.to);
    }
  }
}

function hasCapacity(network: Network): boolean {
  for (let node = 0; node < network.nodes; node++) if (network.hasCapacity(node)) return true;
  return false;
}
