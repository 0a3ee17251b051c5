// deno-lint-ignore-file no-console
/**
 * Checks of a cluster whose real etcd or PostgreSQL fails.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { setTimeout as lasting } from "node:timers/promises";
import type { Cluster } from "../../cluster.ts";
import { eventually } from "../etcd/client/_harness.ts";
import { type Members, settled } from "./_harness.ts";
import type { Witness } from "./_harness_witness.ts";

interface ClusterUnderTest {
  readonly members: Pick<Members, "log" | "logged">;
  readonly all: readonly Cluster[];
  readonly witness: Witness;
}

/** Longer than a lease. */
export const LONG_MS = 6_000;

/** A change reaches all. */
export async function spreads(all: readonly Cluster[]): Promise<number> {
  const value = Math.random();
  await all[0]!.setting("probe").set(value, { signal: AbortSignal.timeout(45_000) });
  await eventually(() => all.forEach((one) => assertEquals(one.setting("probe").value, value)));
  return value;
}

/** Routing goes on, leaders step down, and nobody is taken for dead. */
export async function outage(
  trial: ClusterUnderTest,
  said: RegExp,
  repair: () => unknown,
): Promise<string> {
  const { all, members, witness } = trial;
  const routes = () => all.map((one) => one.partitions.map(({ leader }) => leader!.name));
  const held = () =>
    all.flatMap((one) => one.partitions.flatMap(({ id }) => one.leadership(id) ?? []));
  const before = { routes: routes(), held: held() };
  await lasting(LONG_MS);
  assertEquals([routes(), held()], [before.routes, []]);
  assert(before.held.length > 0 && before.held.every(({ signal }) => signal.aborted));
  await eventually(() => {
    for (const { health } of all) {
      assertEquals([health.status, health.ready], ["critical", false]);
      assertMatch(health.reasons.join(), said);
    }
  });
  const line = await members.logged(/^\w: (etcd at|PostgreSQL)/);
  await repair();
  await settled(all);
  assertEquals(witness.downs, []);
  return line;
}

/**
 * Injects failures in order, and checks the cluster after each.
 *
 * @param inject Resolves with a line to print, once the failure is over.
 * @returns How many passed before the first that did not.
 */
export async function runFailures(
  task: string,
  names: readonly string[],
  { members, all, witness }: ClusterUnderTest,
  inject: (name: string) => Promise<string>,
): Promise<number> {
  for (const [passed, name] of names.entries()) {
    const beganMs = performance.now();
    members.log.length = 0;
    try {
      witness.downs.length = 0;
      const line = await inject(name);
      await settled(all);
      await witness.check();
      console.log(
        `ok ${name} (${((performance.now() - beganMs) / 1_000).toFixed(1)} s)\n   ${line}`,
      );
    } catch (error) {
      console.log(`FAIL ${name}\n${members.log.join("\n")}\n`, error);
      console.log(`  again: deno task ${task} --only "${name}"`);
      return passed;
    }
  }
  return names.length;
}
