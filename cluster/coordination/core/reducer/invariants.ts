/**
 * The invariants of the reducer, which `docs/internals/safety.md` builds on. The previous state may
 * come from a disk or a peer, so nothing is asserted about it: a command must only keep what held
 * before.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { Command } from "../commands.ts";
import { hasFeature } from "../features.ts";
import { levelOf } from "../levels.ts";
import { changedPartitions } from "../replicas/changed_partitions.ts";
import {
  type MemberId,
  memberOf,
  nameOf,
  type PartitionRecord,
  type Replica,
  type State,
} from "../state.ts";

/** One applied command. */
interface Transition {
  readonly before: State;
  readonly after: State;
  readonly command: Command;
  /** Partitions whose in-sync set it replaces, after a loss of data or a recovery. */
  readonly overridden: ReadonlySet<number>;
}

/** Checks the partitions that a command has changed. */
export function assertTransition(before: State, after: State, command: Command): void {
  // A damaged state or log entry can yield a version that compares with nothing.
  if (!Number.isSafeInteger(after.version)) return;
  if (command.type === "bootstrap") return assertBootstrap(before, after);
  if (after.level !== before.level) {
    assert(!(levelOf(after) < levelOf(before)), "the protocol level never falls");
  }
  assert(!(after.baseVersion < before.baseVersion), "versions only skip forward");
  if (command.type === "end") {
    assert(
      after.partitions.every(({ leader }) =>
        leader?.session !== command.session || leader.epoch === after.version
      ),
      "all leaderships end with their session",
    );
  }
  const transition = { before, after, command, overridden: overriddenBy(command) };
  for (const partition of changedPartitions(before.partitions, after.partitions)) {
    assert(
      after.partitions[partition]!.version === after.version,
      "a change voids decisions on the old record",
    );
    if (!isSound(before, before.partitions[partition]!)) continue;
    assertLeader(transition, partition);
    assertReplicas(transition, partition);
    assertRevocations(transition, partition);
  }
}

function assertBootstrap(before: State, { members, partitions, rebootstrapped }: State): void {
  assert(members.every(({ session }) => session === undefined), "no session survives a bootstrap");
  assert(before.cluster === "" || rebootstrapped === true, "a re-bootstrap waits for old leases");
  for (const { leader, storeGeneration, recovering } of partitions) {
    assert(leader === undefined, "no leader survives a bootstrap");
    assert(
      storeGeneration === undefined || recovering === true,
      "replicas are compared after a re-bootstrap",
    );
  }
}

function assertLeader({ before, after, command, overridden }: Transition, partition: number): void {
  const previous = before.partitions[partition]!.leader;
  const record = after.partitions[partition]!;
  const { leader, nextLeader } = record;
  assert(nextLeader === undefined || isInSync(record, nextLeader), "a successor is in sync");
  if (leader !== undefined) {
    assert(isInSync(record, leader.member), "a leader is in sync");
    assert(sessionOf(after, leader.member) === leader.session, "a leader's session is open");
    assert(record.recovering !== true, "a partition in recovery has no leader");
    assert(after.rebootstrapped !== true, "no member leads while old leases may be valid");
    assert(leader === previous || leader.epoch === after.version, "a new leader has a new epoch");
  }
  if (previous === undefined || previous.session === leader?.session) return;
  assert(
    sessionOf(after, previous.member) !== previous.session || overridden.has(partition) ||
      isReportOf(command, "release", previous.member),
    "a leadership lasts until its release, the end of its session or the loss of its replica",
  );
}

function assertReplicas(
  { before, after, command, overridden }: Transition,
  partition: number,
): void {
  const previous = before.partitions[partition]!;
  const { inSync, minInSync = 1 } = after.partitions[partition]!;
  assert(!(minInSync < 1), "a commit needs at least one replica");
  if (previous.hasData !== true || overridden.has(partition)) return;
  const isInherited = ({ member, addedVersion }: Replica) =>
    command.type === "join" && command.member === member &&
    [...previous.inSync, ...previous.displaced ?? []].some((one) =>
      one.addedVersion === addedVersion && nameOf(one.member) === nameOf(member)
    );
  assert(
    inSync.every((one) =>
      isInSync(previous, one.member) || isReportOf(command, "markInSync", one.member) ||
      isInherited(one)
    ),
    "a replica with data becomes in sync only by a report",
  );
  assert(
    command.type !== "assign" || inSync.length > 0 || previous.inSync.length === 0,
    "an assignment keeps an in-sync replica",
  );
}

function assertRevocations({ before, after }: Transition, partition: number): void {
  const { inSync, storeGeneration, recovering } = before.partitions[partition]!;
  if (storeGeneration === undefined || recovering || !hasFeature(before, "readLeases")) return;
  for (const { member } of inSync) {
    if (isInSync(after.partitions[partition]!, member)) continue;
    const session = sessionOf(after, member);
    if (session === undefined || session === after.version) continue;
    assert(
      (after.revocations ?? []).some((one) =>
        one.session === session && one.partitions.includes(partition)
      ),
      "the removal of an in-sync replica revokes its read lease",
    );
  }
}

function isSound(state: State, record: PartitionRecord): boolean {
  const { leader, recovering, minInSync = 1 } = record;
  return minInSync >= 1 && (leader === undefined ||
    (!recovering && !state.rebootstrapped && isInSync(record, leader.member) &&
      leader.session !== undefined && sessionOf(state, leader.member) === leader.session));
}

function overriddenBy(command: Command): ReadonlySet<number> {
  const changes = command.type === "assign" ? command.changes : [];
  return new Set(
    changes.flatMap(({ partition, lost, recovered, replicaLost, empty, load }) =>
      lost || recovered || replicaLost || empty || load !== undefined ? partition : []
    ),
  );
}

function isReportOf(command: Command, type: "release" | "markInSync", member: MemberId): boolean {
  return command.type === "batch"
    ? command.commands.some((one) => isReportOf(one, type, member))
    : command.type === type && command.member === member;
}

function isInSync({ inSync }: PartitionRecord, id: MemberId): boolean {
  return inSync.some(({ member }) => member === id);
}

function sessionOf(state: State, id: MemberId): number | undefined {
  return memberOf(state, id)?.session?.number;
}
