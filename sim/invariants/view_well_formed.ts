import { compareNames } from "../../kit/pure/names.ts";
import type { Peer } from "../../shard/peer.ts";
import type { ProcessInfo, ViewChange, Watcher } from "../observation.ts";
import { differing } from "../view_change.ts";
import { ViolationError } from "../violation.ts";

/** The last checked view of a process, and its own entry in that view. */
interface Seen {
  readonly peers: readonly Peer[];
  readonly self: Peer;
}

/**
 * A view is frozen, sorted by name, free of duplicates, and has one accurate entry for the local
 * node and no other at its address. Only the range that changed is checked.
 */
export function viewWellFormed(): Watcher {
  const seen = new WeakMap<ProcessInfo, Seen>();
  return {
    viewed(proc, change) {
      const { peers } = change;
      const fail = (detail: string): never => {
        throw new ViolationError("view-well-formed", `${proc.name}: ${detail}`);
      };
      if (!Object.isFrozen(peers)) fail("the list is not frozen");
      const last = seen.get(proc);
      const known = last?.peers === change.before ? last : undefined;
      const { start, shared } = known === undefined ? { start: 0, shared: 0 } : differing(change);
      // Include the first peer of the common suffix, since its predecessor changed.
      const end = Math.min(peers.length, peers.length - shared + 1);
      for (let i = Math.max(1, start); i < end; i++) {
        if (compareNames(peers[i - 1]!.name, peers[i]!.name) < 0) continue;
        fail(`${peers[i]!.name} is listed after ${peers[i - 1]!.name}`);
      }
      for (let i = start; i < end; i++) {
        const { name, addr } = peers[i]!;
        if (addr === proc.address && name !== proc.name) {
          fail(`it lists ${name} at its own address`);
        }
      }
      const self = selfOf(change, { known, start, shared }) ?? fail("it does not list itself once");
      if (self.name !== proc.name || self.addr !== proc.address || self.state !== proc.state) {
        fail(`it lists itself as ${self.name} at ${self.addr}, ${self.state}`);
      }
      seen.set(proc, { peers, self });
    },
  };
}

/** Returns the peer marked as the local node, or `undefined` unless there is exactly one. */
function selfOf(
  { before, peers }: ViewChange,
  { known, start, shared }: {
    readonly known: Seen | undefined;
    readonly start: number;
    readonly shared: number;
  },
): Peer | undefined {
  const within = (list: readonly Peer[]): Peer[] =>
    list.slice(start, list.length - shared).filter(({ self }) => self);
  const found = within(peers);
  // An entry outside the changed range is still present.
  if (known !== undefined && within(before).length === 0) found.push(known.self);
  return found.length === 1 ? found[0] : undefined;
}
