/**
 * Validates topology messages and builds views from them.
 *
 * @module
 */
import { named, type NamedPartition, type TopologyMessage } from "../member/routing/topology.ts";
import type { ClusterView, Member, Partition } from "../coordination/view.ts";
import { shown } from "../../kit/pure/words.ts";
import { MAX_PARTITIONS, type PartitionId } from "../coordination/placement/partition_id.ts";

/** A view, and what is needed to use it. */
export interface Topology extends Pick<TopologyMessage, "cluster" | "hash" | "agreed" | "current"> {
  readonly view: ClusterView;
}

/** A response that a retry cannot fix. */
export class UnusableResponseError extends Error {}

/** The topology after a message. What did not change stays the same object. @throws {UnusableResponseError} If the message is malformed or inconsistent. */
export function applyMessage(before: ClusterView | undefined, message: TopologyMessage): Topology {
  expect(typeof message === "object" && message !== null, "form");
  const { cluster, hash, agreed, current, whole, epoch, partition_count: count } = message;
  expect(typeof cluster === "string" && typeof hash === "string", "names");
  expect([agreed, current, whole].every((flag) => typeof flag === "boolean"), "flags");
  expect(Number.isSafeInteger(epoch) && epoch > 0, "epoch");
  expect(Number.isInteger(count) && count >= 1 && count <= MAX_PARTITIONS, "partition_count");
  expect([message.members, message.removed, message.partitions].every(Array.isArray), "lists");
  const view = !whole && before?.version === epoch
    ? before
    : viewAfter(whole ? undefined : before, message);
  return { cluster, hash, agreed, current, view };
}

function viewAfter(before: ClusterView | undefined, message: TopologyMessage): ClusterView {
  const members = new Map(before?.members.map((one) => [one.name, one]));
  for (const name of message.removed) members.delete(name);
  for (const one of message.members.map(memberOf)) members.set(one.name, one);
  const sameMembers = before !== undefined && message.members.length + message.removed.length === 0;
  const isStill = (one: Member | undefined) => one === undefined || members.get(one.name) === one;
  const changed = new Map(message.partitions.map((one) => [one?.id, one]));
  const partitions: Partition[] = [];
  for (let id = 0; id < message.partition_count; id++) {
    const old = before?.partitions[id];
    const isUnchanged = old !== undefined && !changed.has(id) &&
      (sameMembers || old.replicas.every(isStill) && isStill(old.adding));
    partitions.push(
      isUnchanged ? old : partitionOf(changed.get(id) ?? (old && named(old)), members),
    );
  }
  return Object.freeze({
    version: message.epoch,
    members: sameMembers
      ? before.members
      : Object.freeze([...members.keys()].sort().map((name) => members.get(name)!)),
    partitions: Object.freeze(partitions),
  });
}

function memberOf(received: TopologyMessage["members"][number]): Member {
  const { name, addr, live, zone, weight, services, metadata } = received ?? {};
  const areStrings = (record: unknown) =>
    typeof record === "object" && record !== null &&
    Object.values(record).every((one) => typeof one === "string");
  expect([[name, addr, zone ?? ""], services, metadata].every(areStrings), "members");
  expect(typeof live === "boolean" && typeof weight === "number", "members");
  return Object.freeze({
    name,
    addr,
    self: false,
    live,
    zone: zone ?? undefined,
    weight,
    services: Object.freeze(services),
    metadata: Object.freeze(metadata),
  });
}

function partitionOf(
  received: NamedPartition | undefined,
  members: ReadonlyMap<string, Member>,
): Partition {
  expect(received !== undefined && Array.isArray(received.replicas), "partitions");
  const find = (name: string) => {
    const member = members.get(name);
    if (member === undefined) {
      throw new UnusableResponseError(`its view names ${shown(name)}, which is no member`);
    }
    return member;
  };
  return Object.freeze({
    id: received.id as PartitionId,
    leader: received.leader === undefined ? undefined : find(received.leader),
    replicas: Object.freeze(received.replicas.map(find)),
    adding: received.adding === undefined ? undefined : find(received.adding),
  });
}

function expect(holds: boolean, part: string): asserts holds {
  if (!holds) throw new UnusableResponseError(`its answer is no view of a cluster (wrong ${part})`);
}
