import { listed } from "../../kit/pure/words.ts";
import { type Peer, samePeer, sameTags } from "../../shard/peer.ts";

/** Describes the peers that were added, changed or removed between two lists. */
export function difference(before: readonly Peer[], after: readonly Peer[]): string {
  // Skip the common prefix and suffix: looking up 10,000 names takes four times as long as the rest
  // of a change.
  let head = 0;
  while (head < before.length && head < after.length && samePeer(before[head]!, after[head]!)) {
    head++;
  }
  let [oldEnd, newEnd] = [before.length, after.length];
  while (oldEnd > head && newEnd > head && samePeer(before[oldEnd - 1]!, after[newEnd - 1]!)) {
    oldEnd--;
    newEnd--;
  }
  const gone = new Map(before.slice(head, oldEnd).map((peer) => [peer.name, peer]));
  const changes: string[] = [];
  for (const { name, addr, state, tags } of after.slice(head, newEnd)) {
    const old = gone.get(name);
    gone.delete(name);
    if (old?.state !== state || old.addr !== addr) changes.push(`${name}: ${state}`);
    else if (!sameTags(old.tags, tags)) changes.push(`${name}: tags`);
  }
  for (const name of gone.keys()) changes.push(`${name}: gone`);
  return listed(changes, ", ");
}
