import { ALIVE, type Member } from "../members/member.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { PeerView } from "../members/peer_view.ts";
import type { Self } from "../members/self.ts";

/**
 * The ring of alive members in the order of their names. It leaves out those without a generation,
 * such as Go nodes, which would not pass an update along it.
 */
export class Neighbours {
  readonly #self: Self;
  readonly #table: MemberTable;
  readonly #view: PeerView;

  constructor(self: Self, table: MemberTable, view: PeerView) {
    this.#self = self;
    this.#table = table;
    this.#view = view;
  }

  /** The members on either side of the local node: two, one or none. */
  get both(): ReadonlySet<Member> {
    const { name } = this.#self;
    return new Set([this.beside(name, 1), this.beside(name, -1)].filter((one) => !!one));
  }

  /** Returns the peer after (1) or before (−1) a name, unless the ring returns to this node first. */
  beside(name: string, direction: 1 | -1): Member | undefined {
    if (this.#self.announcedGeneration === undefined) return undefined;
    const peer = this.#view.nearest(
      name,
      direction,
      ({ name, generation }) =>
        generation !== undefined && this.#table.named(name)?.state === ALIVE,
    );
    return peer === undefined || peer.self ? undefined : this.#table.named(peer.name);
  }
}
