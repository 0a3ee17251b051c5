import { listed } from "../../../kit/pure/words.ts";
import type { WaitReason } from "../core/bootstrap/contract.ts";
import { ADVERTISE_REMEDY } from "../core/health/address_checks.ts";
import { type MemberId, nameOf } from "../core/state.ts";

/** Its process may well run, so advising `recover()` could split the cluster. */
function slowAdvice(isEarly: boolean, isPod: boolean): string {
  const advice = "may be overloaded, paused or unreachable: check its load and the network";
  if (isEarly) return advice;
  const pod = isPod ? " (for a pod that stays Terminating: kubectl delete pod NAME --force)" : "";
  return `${advice}, and if its host is permanently lost, take it out of discovery${pod} and see ClusterNoMajority in the runbook`;
}

/** Cause and remedy when a restarted member has waited in vain for its server. */
export function portClosedText(addr: string): string {
  return `could not reach itself at ${addr} after its restart, and waits no longer for members ` +
    "that may have later writes: let the server listen before start(), or check 'advertiseAddr'";
}

/** The member that waits. */
export interface WaitingMember {
  readonly clusterName: string;
  readonly dir?: string | undefined;
  /** Whether it has only just started, so that an absent member need not be lost. */
  readonly isEarly?: boolean;
  readonly isPod?: boolean | undefined;
}

/**
 * Cause and remedy of a blocked start, in one line.
 *
 * @param rejections The HTTP errors of running servers, by address.
 * @param isSlow Whether an address is that of a live member, which has not refused a connection.
 * @param closed The members that have closed and kept their votes.
 */
export function textOf(
  waiting: WaitReason,
  { clusterName, dir, isEarly = false, isPod = false }: WaitingMember,
  rejections: ReadonlyMap<string, string> = new Map(),
  isSlow: (addr: string) => boolean = () => false,
  closed: readonly MemberId[] = [],
): string {
  const rejected = listed([...rejections.values()], "; ");
  const slowly = slowAdvice(isEarly, isPod);
  switch (waiting.type) {
    case "misaddressed": {
      const { addr, via, isOwn } = waiting;
      const other = via === undefined ? "another process" : `the process at ${via}`;
      return isOwn
        ? `waits for an address of its own, as ${other} advertises ${addr} too: on each member, ${ADVERTISE_REMEDY}`
        : `waits for ${other}, which is not at its advertised address ${addr}: there, open that port, or ${ADVERTISE_REMEDY}`;
    }
    case "silent":
      if (rejections.has(waiting.addr)) return `waits for a seed: ${rejections.get(waiting.addr)}`;
      if (waiting.why !== undefined) return `waits for ${waiting.addr}: ${waiting.why}`;
      if (isSlow(waiting.addr)) {
        return `waits for ${waiting.addr}, which responds late or not at all, and ${slowly}`;
      }
      return `waits for ${waiting.addr}, which does not answer: start it, or remove it from the seeds${
        isEarly ? "" : "; if it is permanently lost, recover() on one member bootstraps without it"
      }`;
    case "few":
      return `sees ${waiting.seen.length} of ${waiting.needed} members that a new cluster needs (minClusterSize): ${
        waiting.seen.join(", ")
      }${rejections.size === 0 ? "" : `; ${rejected}`}`;
    case "first":
      return `waits for ${waiting.addr}, which bootstraps the cluster`;
    case "seeds":
      return waiting.obstacle;
    case "noMajority": {
      const { cluster, missing, replaced, newest } = waiting;
      if (missing.length === 0) {
        const election = `waits for cluster ${cluster} to elect a leader`;
        // A voter whose directory is from before it got its vote never campaigns.
        return isEarly
          ? election
          : `${election}; if that lasts after a directory was restored: recover() on one member, with the newest state: ${newest}`;
      }
      const causes = missing.flatMap(([, addr]) => rejections.get(addr) ?? []);
      if (causes.length > 0) {
        return `waits for cluster ${cluster}, which has no majority: ${causes.join("; ")}`;
      }
      const label = ([id, addr]: typeof missing[number]) => `${nameOf(id)} (${addr})`;
      const slow = missing.filter(([id, addr]) => isSlow(addr) && !replaced.includes(id));
      if (slow.length > 0) {
        return `waits for cluster ${cluster}, as no majority responds in time: ${
          slow.map(label).join(" or ")
        } ${slowly}`;
      }
      const voters = missing.map(label).join(" or ");
      const start = `waits for cluster ${cluster}, which has no majority: start ${voters}`;
      if (dir === undefined) return start;
      const directories = replaced.length === 0
        ? ""
        : ` with its original directory (what now runs in place of ${
          replaced.map(nameOf).join(" and ")
        } has an empty or different one)`;
      const kept = missing.flatMap(([id]) => closed.includes(id) ? nameOf(id) : []);
      const cause = kept.length === 0
        ? ""
        : `; close() has kept the vote of ${kept.join(" and of ")}, unlike leave()`;
      if (isEarly) return `${start}${directories}${cause}`;
      return `${start}${directories}${cause}; if they are permanently lost: recover() on one member, with the newest state: ${newest}`;
    }
    case "unknownCluster": {
      if (rejections.size > 0) return `waits for cluster ${waiting.cluster}: ${rejected}`;
      const kept = waiting.of === undefined ? dir : `the directory of ${waiting.of}`;
      return kept === undefined
        ? `waits for cluster ${waiting.cluster}, whose members are unreachable: start its members`
        : `${kept} belongs to cluster ${waiting.cluster}, whose members are unreachable: start its members, or move ${kept} away to start a new cluster`;
    }
    case "two": {
      const { length } = waiting.clusters;
      const all = waiting.clusters.map(([id, addr]) => `${id} at ${addr}`).join(", ");
      return `found ${
        length === 2 ? "two" : length
      } clusters named ${clusterName}: ${all}. Stop the members of one`;
    }
  }
}
