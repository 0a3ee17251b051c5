import { compareNames } from "../../kit/pure/names.ts";
import { misuse } from "../../kit/pure/options.ts";

/** A member, as far as it matters for who holds what. */
export interface Holder {
  /** The unique name. */
  readonly name: string;
  /** Where it stands: copies are spread over zones. A member without one is a zone of its own. @default {undefined} */
  readonly zone?: string | undefined;
  /** Its share beside the others'. 0: it holds none, and gives away what it has. 0 to 1,000. @default {1} */
  readonly weight?: number | undefined;
  /** Whether it is heard from. One that is not keeps its place, gets nothing more, and leads nothing. @default {true} */
  readonly live?: boolean | undefined;
}

/** Who has a partition today. Whoever is no member is passed over. */
export interface Copies {
  /** Who holds a whole copy, the leader first. */
  readonly replicas: readonly string[];
  /** Who has a place, but not all data yet. @default {[]} */
  readonly behind?: readonly string[] | undefined;
}

/** A member with all its values. */
export interface KnownHolder {
  readonly name: string;
  readonly zone: string | undefined;
  readonly weight: number;
  readonly live: boolean;
}

/**
 * Members sorted by name, bytewise; of two with one name the later counts.
 *
 * @throws {RangeError} If a weight is out of range.
 */
export function sortHolders(action: string, members: Iterable<Holder>): KnownHolder[] {
  const byName = new Map<string, KnownHolder>();
  for (const { name, zone, weight = 1, live = true } of members) {
    if (!(weight >= 0 && weight <= 1_000)) {
      throw new RangeError(
        misuse(action, `the weight of '${name}' must be from 0 to 1,000`, weight),
      );
    }
    byName.set(name, { name, zone, weight, live });
  }
  return [...byName.values()].sort((a, b) => compareNames(a.name, b.name));
}
