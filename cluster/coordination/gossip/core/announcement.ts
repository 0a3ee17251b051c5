/**
 * What each member of a `gossip()` cluster announces about itself.
 *
 * @module
 */
import { ANNOUNCEMENT } from "../../codec.ts";
import { isShortfall } from "../../core/health/shortfall.ts";
import type { Annotations, Profile } from "../../core/state.ts";
import { isProtocolRange } from "../../core/levels.ts";

/** How keys map to partitions. Fixed, and equal on all members. */
export interface Layout {
  readonly partitions: number;
  readonly hash: string;
}

/** One member's announcement. */
export interface Announcement extends Profile, Layout, Pick<Annotations, "shortfall"> {
  /** It is shutting down and gets no assignments. */
  readonly leaving: boolean;
  /** Hexadecimal bitmap of its complete replicas. Only used if `copies` is set. */
  readonly completeReplicas: string;
}

/** Encodes a set of partitions as a bitmap. */
export function encodeBitmap(partitions: ReadonlySet<number>, count: number): string {
  const digits = new Array<number>(Math.ceil(count / 4)).fill(0);
  for (const partition of partitions) digits[partition >> 2]! |= 1 << (partition & 3);
  return digits.map((digit) => digit.toString(16)).join("");
}

/** Whether a member's replica of a partition is complete. */
export function isComplete(
  { hasAppData, completeReplicas }: Announcement,
  partition: number,
): boolean {
  return !hasAppData ||
    (parseInt(completeReplicas[partition >> 2] ?? "0", 16) >> (partition & 3) & 1) === 1;
}

/** Parses a received announcement. Returns `undefined` if it is malformed. */
export function parseAnnouncement(text: string | undefined): Announcement | undefined {
  let it: Partial<Record<keyof Announcement, unknown>> | null;
  try {
    it = ANNOUNCEMENT.decode(JSON.parse(text ?? ""));
  } catch {
    return undefined;
  }
  if (typeof it !== "object" || it === null) return undefined;
  const { addr, zone, weight, services, metadata, replicas, minReplicas, hasAppData, durable } = it;
  const { partitions, hash, leaving, completeReplicas, protocols } = it;
  const fits = [addr, hash, completeReplicas, zone ?? ""].every((one) => typeof one === "string") &&
    [hasAppData, durable, leaving].every((one) => typeof one === "boolean") &&
    typeof weight === "number" && weight >= 0 && weight <= 1_000 &&
    isIn(replicas, 7) && isIn(minReplicas, 7) && isIn(partitions, 4_096) &&
    isStringRecord(services) && isStringRecord(metadata) && isProtocolRange(protocols);
  if (!fits) return undefined;
  const profile = { addr, weight, services, metadata, replicas, minReplicas, hasAppData, durable };
  const rest = { partitions, hash, leaving, completeReplicas, ...(zone !== undefined && { zone }) };
  return Object.freeze({
    ...profile,
    ...rest,
    ...(protocols !== undefined && { protocols }),
    ...(isShortfall(it.shortfall) && { shortfall: it.shortfall }),
  }) as Announcement;
}

function isIn(value: unknown, max: number): boolean {
  return Number.isInteger(value) && (value as number) >= 1 && (value as number) <= max;
}

function isStringRecord(value: unknown): boolean {
  return typeof value === "object" && value !== null &&
    Object.values(value).every((one) => typeof one === "string");
}
