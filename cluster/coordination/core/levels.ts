/**
 * Protocol negotiation. Each member announces a range of versions, and the cluster's level is the
 * version that all of them use.
 *
 * @module
 */
import type { Command } from "./commands.ts";
import { type Feature, hasFeature } from "./features.ts";
import type { Profile, ProtocolRange, State } from "./state.ts";

/** The highest protocol version of this release. */
export const MAX_PROTOCOL = 10;

/** The lowest protocol version that this release speaks. State of an earlier one is migrated. */
export const MIN_PROTOCOL = 9;

/** A profile, member record or hello. */
type Announcer = Pick<Profile, "protocols" | "persists">;

const COMMAND_FEATURES: Readonly<Record<Command["type"], Feature>> = /* @__PURE__ */ Object.freeze({
  bootstrap: "base",
  join: "base",
  open: "base",
  end: "base",
  release: "base",
  assign: "base",
  markInSync: "base",
  update: "base",
  leave: "base",
  evict: "base",
  pause: "base",
  set: "base",
  store: "base",
  upgrade: "base",
  advance: "versionSkips",
  restore: "backups",
  batch: "commandBatches",
  storeMany: "commandBatches",
  configureStore: "memoryBudget",
  quarantine: "quarantines",
  persist: "databasePersistence",
  persisted: "databasePersistence",
  revoked: "readLeases",
  configureQueue: "queuePolicies",
  limitZone: "zoneLimits",
  reclaimPolicies: "reclaimedPolicies",
});

/** The cluster's protocol level. With `gossip()` it follows the known members. */
export function levelOf(state: State): number {
  return state.level ?? 1;
}

function rangeOf({ protocols = [1, 1] }: Announcer): ProtocolRange {
  return protocols;
}

/** Whether a member speaks a protocol version. */
export function supports(member: Announcer, level: number): boolean {
  const [min, max] = rangeOf(member);
  return min <= level && level <= max;
}

/** The highest version that this release and all of these members have reached. */
export function commonLevel(members: readonly Announcer[]): number {
  return members.reduce((level, member) => Math.min(level, rangeOf(member)[1]), MAX_PROTOCOL);
}

/** The higher level that all members support, including those that are down, if there is one. */
export function dueUpgrade(state: State): number | undefined {
  const level = commonLevel(state.members);
  return state.members.length > 0 && level > levelOf(state) ? level : undefined;
}

/** Whether this release can apply a command. */
export function isKnownCommand({ type }: Command): boolean {
  return Object.hasOwn(COMMAND_FEATURES, type);
}

/** Whether the cluster's level permits a command. */
export function permits(state: State, { type }: Command): boolean {
  return hasFeature(state, COMMAND_FEATURES[type]);
}

/** Cause and remedy if a member does not speak the cluster's level, or lacks its persistence. */
export function incompatibility(state: State, member: Announcer): string | undefined {
  const level = levelOf(state);
  if (supports(member, level)) {
    return state.persistence === undefined || member.persists
      ? undefined
      : "the cluster persists its data in PostgreSQL, and this member does not: pass persist: true to postgres()";
  }
  const [min, max] = rangeOf(member);
  return `the cluster uses protocol version ${level}, and this member ` +
    (max < level
      ? `supports at most ${max}: upgrade @ck/cluster on it, or raise its 'maxProtocol'`
      : `needs at least ${min}: upgrade the other members first`);
}

/** Whether a refusal's detail, which {@link incompatibility} words alike in all releases, says that the level is too low. */
export function isLevelTooLow(detail: string): boolean {
  return /^the cluster uses protocol version \d+, and this member needs at least /.test(detail);
}

/** Validates a received `protocols` field, which version 1 members omit. */
export function isProtocolRange(value: unknown): value is ProtocolRange | undefined {
  return value === undefined ||
    (Array.isArray(value) && value.length === 2 && value.every(Number.isSafeInteger) &&
      value[0] >= 1 && value[0] <= value[1]);
}
