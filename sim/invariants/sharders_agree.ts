import { type Sharder, sharder } from "../../shard/sharder.ts";
import type { ProcessInfo, Watcher } from "../observation.ts";
import { ViolationError } from "../violation.ts";

const KEYS: readonly string[] = ["a", "user:42", "zürich", "key/7", ""];
/** Views up to this size are compared on every change. */
const SMALL_VIEW = 64;
/** Sampling interval for larger views, since building a sharder is linear in the view. */
const EVERY = 16;

/** Size of the owner cache. Many nodes pass through the same views, and all use one algorithm. */
const CACHE_SIZE = 64;

/** Sharders with equal views choose the same owners, whatever views they had before. */
export function shardersAgree(): Watcher {
  let changes = 0;
  const known = new Map<string, readonly string[]>();
  const wanted = (proc: ProcessInfo): readonly string[] => {
    const view = proc.peers.map(({ name, state }) => `${state} ${name}`).join();
    let owners = known.get(view);
    if (owners === undefined) {
      owners = expectedOwners(proc);
      if (known.size === CACHE_SIZE) known.clear();
      known.set(view, owners);
    }
    return owners;
  };
  return {
    viewed(proc) {
      if (proc.peers.length > SMALL_VIEW && changes++ % EVERY !== 0) return;
      checkSharder(proc, wanted(proc));
    },
  };
}

/**
 * Compares the owners of sample keys with those from a newly built sharder.
 *
 * @throws {ViolationError} When they differ.
 */
export function checkSharder(
  proc: ProcessInfo,
  wanted: readonly string[] = expectedOwners(proc),
): void {
  const owners = ownersOf(proc.sharder);
  for (let i = 0; i < wanted.length; i++) {
    if (wanted[i] === owners[i]) continue;
    throw new ViolationError(
      "sharders-agree",
      `${proc.name} assigns "${KEYS[i >> 1]}" to ${owners[i]}, but a new sharder chooses ${
        wanted[i]
      }`,
    );
  }
}

function expectedOwners({ sharder: { algorithm }, peers }: ProcessInfo): readonly string[] {
  return ownersOf(sharder(algorithm, peers));
}

/** Returns the read owners and then the write owners of each key. */
function ownersOf(of: Sharder): readonly string[] {
  const { peers } = of;
  const readers = Math.min(2, peers.length);
  let participants = 0;
  for (const { state } of peers) if (state === "participant") participants++;
  const writers = Math.min(2, participants);
  return KEYS.flatMap((key) => [
    of.lookup(key, readers, "read").map(({ name }) => name).join(),
    of.lookup(key, writers, "readWrite").map(({ name }) => name).join(),
  ]);
}
