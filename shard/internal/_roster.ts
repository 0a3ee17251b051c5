import { compareNames } from "../../kit/pure/names.ts";
import { misuse } from "../../kit/pure/options.ts";
import type { Node, NodeSpec } from "../node.ts";

/** A normalized node list: deduplicated and sorted by name, with weights and zones. */
export class Roster {
  readonly specs: ReadonlyMap<string, NodeSpec>;
  readonly names: readonly string[];
  /** Whether the nodes' weights differ. */
  readonly weighted: boolean;
  #zones: ReadonlyMap<string, number> | undefined;

  constructor(nodes: Iterable<Node>) {
    // A string is iterable too: each of its characters would be a node.
    if (typeof nodes === "string") {
      throw new TypeError(misuse("place nodes", "'nodes' must be a list", nodes));
    }
    const specs = new Map<string, NodeSpec>();
    for (const node of nodes) {
      const spec: NodeSpec = typeof node === "string" ? { name: node } : normalise(node);
      specs.set(spec.name, spec);
    }
    this.specs = specs;
    this.names = Object.freeze([...specs.keys()].sort(compareNames));
    this.weighted = new Set([...specs.values()].map(({ weight = 1 }) => weight)).size > 1;
  }

  /** Each node's zone index, by name. */
  get zones(): ReadonlyMap<string, number> {
    if (this.#zones !== undefined) return this.#zones;
    const numbers = new Map<string, number>();
    const zones = new Map<string, number>();
    let next = 0;
    for (const [name, { zone }] of this.specs) {
      const number = zone === undefined ? next++ : numbers.get(zone) ?? next++;
      if (zone !== undefined) numbers.set(zone, number);
      zones.set(name, number);
    }
    return this.#zones = zones;
  }

  /** Whether both hold the same nodes with the same weights and zones. */
  equals(other: Roster): boolean {
    if (this.names.length !== other.names.length) return false;
    for (const [name, { weight = 1, zone }] of this.specs) {
      const theirs = other.specs.get(name);
      if (theirs === undefined || (theirs.weight ?? 1) !== weight || theirs.zone !== zone) {
        return false;
      }
    }
    return true;
  }

  with(node: Node): Roster {
    return new Roster([...this.specs.values(), node]);
  }

  without(name: string): Roster {
    const kept = new Map(this.specs);
    return kept.delete(name) ? new Roster(kept.values()) : this;
  }

  /** Throws unless all weights are 1, for algorithms without weight support. */
  assertUnweighted(algorithm: string): void {
    for (const { weight = 1 } of this.specs.values()) {
      if (weight !== 1) {
        throw new RangeError(
          misuse("place nodes", `${algorithm} takes nodes of weight 1 only`, weight),
        );
      }
    }
  }
}

function normalise(node: NodeSpec): NodeSpec {
  const { name, weight = 1, zone } = node ?? {};
  if (typeof name !== "string" || !(zone === undefined || typeof zone === "string")) {
    const [field, value] = typeof name === "string" ? ["zone", zone] : ["name", name];
    throw new TypeError(
      misuse("place nodes", `'${field}' must be a string`, value),
    );
  }
  if (!(typeof weight === "number" && weight > 0 && weight <= 1_000)) {
    throw new RangeError(
      misuse("place nodes", "'weight' must be above 0 and at most 1000", weight),
    );
  }
  return zone === undefined ? { name, weight } : { name, weight, zone };
}

/**
 * Chooses `count` nodes, spread as evenly as possible over zones: each round takes every zone's
 * best remaining node. `next` returns indexes into `names` in preference order.
 */
export function spread(
  next: () => number,
  count: number,
  { names, zones }: { readonly names: readonly string[]; readonly zones: Roster["zones"] },
): number[] {
  const used = new Map<number, number>();
  const rounds: number[][] = [[]];
  for (let pulled = 0; pulled < zones.size && rounds[0]!.length < count; pulled++) {
    const node = next();
    const zone = zones.get(names[node]!)!;
    const round = used.get(zone) ?? 0;
    used.set(zone, round + 1);
    (rounds[round] ??= []).push(node);
  }
  return rounds.flat().slice(0, count);
}
