import type { SimDisk } from "../../disk/disk.ts";
import { storedJournals } from "../durability/stored_journals.ts";

/** The form of all values that the clients write. */
const VALUE = /<\d+>/;

/** The values in the replicas of some disks, including those under `aside/`. */
export async function storedValues(disks: readonly SimDisk[]): Promise<ReadonlySet<string>> {
  const journals = await Promise.all(disks.map((disk) => storedJournals(disk)));
  return new Set(
    journals.flat().flatMap(({ replicas }) => [...replicas.values()])
      .flatMap(({ isComplete, writes }) => isComplete ? writes : [])
      .flatMap(({ text }) => text?.match(VALUE) ?? []),
  );
}
