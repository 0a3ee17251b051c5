// @ts-nocheck: test code
import { assert } from "@std/assert";
import { isInventory } from "../../../dashboard/core/inventory_merge.ts";
import { Members } from "../../services/jobs/api/_harness.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { gatherInventory } from "../monitoring/inventory/gather.ts";
import { execute } from "./commands.ts";

export const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** Starts three members, with functions that run an operator's request and gather the inventory. */
export async function clusterOf(options = {}): Promise<object> {
  const members = new Members(options);
  for (const name of "abc") await members.join(name);
  await members.world.advance(10_000);
  const run = (request, cluster = members.all[0]) =>
    members.finish(Array.fromAsync(
      execute(request, {
        cluster,
        runtime: runtimeOf(cluster),
        signal: new AbortController().signal,
      }),
    ));
  const inventory = async (query = {}) => {
    const found = await members.finish(
      gatherInventory(runtimeOf(members.all[0]), {
        details: true,
        prefix: "",
        limit: 100,
        ...query,
      }),
    );
    assert(isInventory(JSON.parse(JSON.stringify(found))));
    return found;
  };
  return { members, world: members.world, run, inventory };
}
