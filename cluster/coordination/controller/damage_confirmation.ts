/**
 * The controller's response to a member that has found its files damaged.
 *
 * @module
 */
import { lineageOf } from "../core/bootstrap/hello.ts";
import type { Proof } from "../core/deletion.ts";
import { memberOf, type Replica, type State } from "../core/state.ts";
import type { ConfirmRequest, ControllerResponse } from "./messages.ts";
import { readLogEnds } from "./replica_query.ts";
import type { QueryReplicas } from "./replica_recovery.ts";

/**
 * Confirms that each of the member's partitions is in the database, or on another member that
 * responds now. `wait`: that may still change.
 *
 * @param state It must be current, which also proves that a majority has the cluster state.
 */
export async function confirmHeld(
  state: State,
  { lineage, member, keepsReplicas }: ConfirmRequest,
  ask: QueryReplicas,
): Promise<ControllerResponse> {
  const refused = (detail: string) => ({ type: "refused", reason: "notHeld", detail }) as const;
  const confirmed = (proof: Proof) => ({ type: "confirmed", proof }) as const;
  if (lineageOf(state.cluster) !== lineage) return refused("it belongs to another cluster");
  if (keepsReplicas) return confirmed({ reason: "committed", cluster: state.cluster });
  const isOwn = (replica: Replica) => replica.member === member;
  const own = [...state.partitions.entries()].filter(([, record]) =>
    record.storeGeneration !== undefined && record.persistedGeneration === undefined &&
    [...record.inSync, ...record.lagging, ...record.displaced ?? []].some(isOwn)
  );
  if (own.length === 0) {
    return confirmed(
      state.persistence === undefined
        ? { reason: "committed", cluster: state.cluster }
        : { reason: "persisted", sinceVersion: state.persistence },
    );
  }
  if (own.some(([, { inSync, displaced = [] }]) => [...inSync, ...displaced].every(isOwn))) {
    return refused("it has the only replica of a partition");
  }
  if (own.some(([, { recovering }]) => recovering)) return { type: "wait" };
  const partitions = own.map(([partition]) => partition);
  const peers = state.members.filter(({ id, session }) => id !== member && session !== undefined);
  const reports = await Promise.all(
    peers.map(({ addr }) => readLogEnds({ addr, partitions }, ask)),
  );
  const reported = new Set(
    reports.flatMap((some) => some ?? []).map((one) => `${one.partition} ${one.replicaId}`),
  );
  const holders = own.map(([partition, { inSync }]) =>
    inSync.find((one) => reported.has(`${partition} ${one.member}#${one.addedVersion}`))
  );
  if (holders.includes(undefined)) return { type: "wait" };
  const names = holders.map((one) => memberOf(state, one!.member)!.name);
  return confirmed({ reason: "replicated", holders: [...new Set(names)] });
}
