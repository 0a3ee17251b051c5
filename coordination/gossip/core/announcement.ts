/**
 * What each member says of itself to all others, for a cluster without agreement.
 *
 * @module
 */
import type { Profile } from "../../core/state.ts";

/** How keys find their partitions: the same for all members, for good. */
export interface Layout {
  readonly partitions: number;
  readonly hash: string;
}

/** All that one member says. */
export interface Facts extends Profile, Layout {
  /** It is about to end, and is given nothing. */
  readonly leaving: boolean;
  /** Which partitions it has a whole copy of, four a hexadecimal digit. Counts if it copies. */
  readonly whole: string;
}

/** Writes a set of partitions. */
export function digitsOf(partitions: ReadonlySet<number>, count: number): string {
  const digits = new Array<number>(Math.ceil(count / 4)).fill(0);
  for (const partition of partitions) digits[partition >> 2]! |= 1 << (partition & 3);
  return digits.map((digit) => digit.toString(16)).join("");
}

/** Whether a member has everything of a partition that it is given. */
export function isWhole({ copies, whole }: Facts, partition: number): boolean {
  return !copies || (parseInt(whole[partition >> 2] ?? "0", 16) >> (partition & 3) & 1) === 1;
}

/** Reads what came from outside; `undefined` when no member says such a thing. */
export function readFacts(text: string | undefined): Facts | undefined {
  let it: Partial<Record<keyof Facts, unknown>> | null;
  try {
    it = JSON.parse(text ?? "");
  } catch {
    return undefined;
  }
  if (typeof it !== "object" || it === null) return undefined;
  const { addr, zone, weight, services, metadata, replicas, minReplicas, copies, durable } = it;
  const { partitions, hash, leaving, whole } = it;
  const fits = [addr, hash, whole, zone ?? ""].every((one) => typeof one === "string") &&
    [copies, durable, leaving].every((one) => typeof one === "boolean") &&
    typeof weight === "number" && weight >= 0 && weight <= 1_000 &&
    isIn(replicas, 7) && isIn(minReplicas, 7) && isIn(partitions, 4_096) &&
    hasTexts(services) && hasTexts(metadata);
  if (!fits) return undefined;
  const profile = { addr, weight, services, metadata, replicas, minReplicas, copies, durable };
  const rest = { partitions, hash, leaving, whole, ...(zone !== undefined && { zone }) };
  return Object.freeze({ ...profile, ...rest }) as Facts;
}

function isIn(value: unknown, most: number): boolean {
  return Number.isInteger(value) && (value as number) >= 1 && (value as number) <= most;
}

function hasTexts(value: unknown): boolean {
  return typeof value === "object" && value !== null &&
    Object.values(value).every((one) => typeof one === "string");
}
