import { compareNames } from "../../../kit/pure/names.ts";
import { misuse } from "../../../kit/pure/options.ts";

/** The properties of a member that affect placement. */
export interface PlacementMember {
  /** The unique name. */
  readonly name: string;
  /** Replicas are spread over zones. A member without one is its own zone. @default {undefined} */
  readonly zone?: string | undefined;
  /** Its relative share, 0 to 1,000. With 0 it is drained. @default {1} */
  readonly weight?: number | undefined;
  /**
   * A member that is down keeps its replicas, gets no new ones and leads nothing.
   *
   * @default {true}
   */
  readonly live?: boolean | undefined;
  /**
   * The replicas that it takes for the sake of the spread over zones. It still gets its share by
   * weight, and those that keep each partition in two zones.
   *
   * @default {Infinity}
   */
  readonly maxReplicas?: number | undefined;
}

/** A partition's current replicas. Names of non-members are ignored. */
export interface ReplicaSet {
  /** In-sync replicas, leader first. */
  readonly replicas: readonly string[];
  /** Lagging replicas. @default {[]} */
  readonly lagging?: readonly string[] | undefined;
}

/** A member with defaults applied. */
export interface ResolvedMember {
  readonly name: string;
  readonly zone: string | undefined;
  readonly weight: number;
  readonly live: boolean;
  readonly maxReplicas?: number | undefined;
}

/**
 * Members sorted by name, bytewise; of two with one name the later counts.
 *
 * @throws {RangeError} If a weight is out of range.
 */
export function sortMembers(action: string, members: Iterable<PlacementMember>): ResolvedMember[] {
  const byName = new Map<string, ResolvedMember>();
  for (const { name, zone, weight = 1, live = true, maxReplicas } of members) {
    if (!(weight >= 0 && weight <= 1_000)) {
      throw new RangeError(
        misuse(action, `the weight of '${name}' must be from 0 to 1,000`, weight),
      );
    }
    byName.set(name, { name, zone, weight, live, maxReplicas });
  }
  return [...byName.values()].sort((a, b) => compareNames(a.name, b.name));
}
