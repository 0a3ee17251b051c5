/**
 * Offline repair for a group whose members have all changed address.
 *
 * @module
 */
import { decodeConfig, membersOf } from "./core/group/config.ts";
import type { NodeId } from "./core/entry.ts";
import { recordWithAddress } from "./driver/member_storages.ts";
import type { LogStore, SnapshotStore } from "./log_store.ts";
import { addressListProblem } from "./member_address.ts";

/** Options of {@link moveMembers}. */
export interface MoveMembersOptions {
  /** A stopped member's log store. The call opens and closes it. */
  readonly log: LogStore;
  /** The member's snapshot store. The call opens and closes it. */
  readonly snapshots: SnapshotStore;
  /** The new `host:port` of each member, by ID. Omitted members keep their address. */
  readonly addresses: Readonly<Record<NodeId, string>>;
}

/**
 * Records new member addresses offline. The log, votes and snapshots are untouched, so a mistake
 * loses no data. Run it on every member with the same addresses, then start them. Once there is a
 * leader, update the configuration with `changeMembership` so that leader hints are correct.
 *
 * It is unnecessary if at least one member keeps its address, because returning members announce
 * theirs. Initial voters can instead list new addresses in `bootstrap`.
 *
 * @example Usage
 * ```ts
 * import { bootstrapState, MemoryLogStore, MemorySnapshotStore, moveMembers } from "@ck/cluster/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const log = new MemoryLogStore(); // in production: FileLogStore
 * await log.open();
 * const initial = bootstrapState([{ id: "a", address: "10.0.0.1:80" }, { id: "b", address: "10.0.0.2:80" }]);
 * await log.persist({ type: "persist", token: 1, sync: true, ...initial, snapshot: undefined! });
 * await log.close();
 *
 * const stopped = new MemoryLogStore(log);
 * const addresses = { a: "10.1.0.1:80", b: "10.1.0.2:80" };
 * await moveMembers({ log: stopped, snapshots: new MemorySnapshotStore(), addresses });
 * const { knownStorages } = await new MemoryLogStore(stopped).open();
 * assertEquals(knownStorages.map(({ address }) => address), ["10.1.0.1:80", "10.1.0.2:80"]);
 * ```
 *
 * @throws {RangeError} For an invalid or duplicate address, or an unknown ID. Nothing changed.
 * @throws {Error} When a store cannot be opened or written.
 */
export async function moveMembers(options: MoveMembersOptions): Promise<void> {
  const { log, snapshots } = options;
  const moved = new Map(Object.entries(options.addresses));
  const fail = (problem: string): never => {
    throw new RangeError(`Cannot move members as ${problem}`);
  };
  const problem = addressListProblem(moved);
  if (problem !== undefined) fail(problem);
  try {
    const { entries, snapshot, knownStorages } = await log.open(() => snapshots.open());
    const last = entries.findLast(({ kind }) => kind === "config");
    const config = last === undefined ? snapshot?.config : decodeConfig(last.data);
    const members = config === undefined ? [] : membersOf(config);
    for (const id of moved.keys()) {
      if (!members.includes(id)) fail(`'${id}' must be a member: these are ${members.join(", ")}`);
    }
    const known = new Map(knownStorages.map((record) => [record.id, record]));
    for (const [id, address] of moved) known.set(id, recordWithAddress(id, address, known.get(id)));
    await log.remember([...known.values()]);
  } finally {
    await snapshots.close().finally(() => log.close()); // the log's lock covers both
  }
}
