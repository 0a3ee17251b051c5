import { Roster } from "./_roster.ts";
import type { HashFamily } from "../hash/family.ts";
import type { LookupKey } from "../key.ts";
import type { Node } from "../node.ts";
import type { Locator, LookupOptions, Placement } from "../placement.ts";

/** Base class of placements: node names and derivation. Subclasses freeze themselves. */
export abstract class RosterPlacement<P extends Placement = Placement> implements Placement {
  readonly nodes: readonly string[];
  readonly hash: HashFamily;
  readonly #roster: Roster;
  #names: Locator<string> | undefined;

  constructor(hash: HashFamily, roster: Roster) {
    this.hash = hash;
    this.nodes = roster.names;
    this.#roster = roster;
  }

  abstract project<T>(value: (node: string) => T): Locator<T>;

  /** Derives the placement for a new roster. */
  protected abstract derive(roster: Roster): P;

  owners(key: LookupKey, count: number, options?: LookupOptions): readonly string[] {
    return (this.#names ??= this.project((name) => name)).lookup(key, count, options);
  }

  with(node: Node): P {
    return this.#change(this.#roster.with(node));
  }

  without(name: string): P {
    return this.#change(this.#roster.without(name));
  }

  update(nodes: Iterable<Node>): P {
    return this.#change(new Roster(nodes));
  }

  #change(roster: Roster): P {
    const same = roster === this.#roster || roster.equals(this.#roster);
    return same ? this as unknown as P : this.derive(roster);
  }
}
