/**
 * The health reasons of persistence in a database.
 *
 * @module
 */
import type { State } from "../../coordination/core/state.ts";
import { listed } from "../../../kit/pure/words.ts";
import type { DatabaseLoader } from "./loader.ts";
import type { DatabaseWriter } from "./writer.ts";

/** The partitions that are being loaded, and those with data that could not be loaded yet. */
export function persistenceProgress(
  { partitions }: State,
): { loading: number; unpersisted: number } {
  let [loading, unpersisted] = [0, 0];
  for (let id = 0; id < partitions.length; id++) {
    const record = partitions[id]!;
    if (record.loading) loading++;
    if (record.storeGeneration !== undefined && record.persistedGeneration === undefined) {
      unpersisted++;
    }
  }
  return { loading, unpersisted };
}

/** The reasons that follow from the cluster's state. */
export function clusterReasons(state: State): readonly string[] {
  const unsafe = "data is not safe in PostgreSQL until";
  if (state.persistence === undefined) {
    const names = state.members.flatMap(({ name, persists }) => persists ? [] : name);
    if (state.members.length === 0) return [];
    return [
      names.length === 0
        ? `${unsafe} the controller has switched persistence on`
        : `${unsafe} all members have persist: true: restart or remove ${listed(names, ", ")}`,
    ];
  }
  const { loading, unpersisted } = persistenceProgress(state);
  const total = state.partitions.length;
  return [
    ...loading === 0 ? [] : [`${loading} of ${total} partitions are still loading from PostgreSQL`],
    ...unpersisted === 0
      ? []
      : [`${unsafe} the remaining ${unpersisted} of ${total} partitions are written`],
  ];
}

/** The most serious problem of one member. Work that began before `overdueMs` counts as stalled. */
export function ownProblem(
  { writer, loader }: { readonly writer: DatabaseWriter; readonly loader: DatabaseLoader },
  name: string,
  overdueMs: number,
): string | undefined {
  for (
    const [{ sinceMs, failure }, work] of [[writer.loop, "writes"], [loader.loop, "loads"]] as const
  ) {
    if (sinceMs > overdueMs) continue;
    return `${work} on ${name} wait, as ${
      failure ?? "PostgreSQL is slow: check its load, locks and disk"
    }`;
  }
  if (loader.damagedUntilMs.size > 0) {
    const partitions = listed([...loader.damagedUntilMs.keys()].map(String), ", ");
    return `${name} cannot load partition ${partitions}, as its head in PostgreSQL is damaged: restore the table`;
  }
  if (loader.oversizeBytes.size > 0) {
    return `${name} cannot load ${loader.oversizeBytes.size} of its partitions, as the data in PostgreSQL exceeds its memory budget: add members or raise maxDataBytes`;
  }
  if (writer.repairing === 0) return undefined;
  return `PostgreSQL has lost writes, and ${name} is repairing ${writer.repairing} of its partitions: keep the members running`;
}
