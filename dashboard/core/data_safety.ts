/**
 * Says what absent members mean for the data.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import type { Status } from "../status.ts";
import { counted } from "./words.ts";

/** The number of each partition's in-sync replicas on members that are not down. */
export function liveReplicasOf({ members, partitions }: Status): readonly number[] {
  const down = new Set(members.flatMap(({ name, state }) => state === "down" ? name : []));
  return partitions.map(({ replicas }) => replicas.filter((name) => !down.has(name)).length);
}

/** A sentence, if members are down or evicted. */
export function describeDataSafety(status: Status): string | undefined {
  const { members, evicted = [], partitions, self } = status;
  const down = members.filter(({ state }) => state === "down").map(({ name }) => name);
  const absent = [...down, ...evicted];
  if (absent.length === 0 || partitions.length === 0) return undefined;
  const without = `Without ${listed(absent, ", ")}`;
  const replicas = liveReplicasOf(status);
  if (members.find(({ name }) => name === self)?.says?.hearsMajority === false) {
    return `${without}, this member reaches no majority, so it cannot serve the data or tell whether any is lost.`;
  }
  const unavailable = replicas.filter((count) => count === 0).length;
  if (unavailable > 0) {
    const some = `${unavailable} of ${counted(partitions.length, "partition")}`;
    return `${without}, the data of ${some} is unavailable, and it is lost unless a member returns with it.`;
  }
  const left = `every partition has at least ${counted(Math.min(...replicas), "live replica")}`;
  // After a loss, those replicas may be empty.
  const hasLost = status.events.some(({ type }) => type === "partitionLost");
  return `${without}, ${left}${hasLost ? "" : ", so its data is still there"}.`;
}
