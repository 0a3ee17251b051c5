/**
 * Process 1 of the check's namespaces: starts the control plane, and runs the scenarios.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import process from "node:process";
import { ControlPlane } from "./control_plane.ts";
import { createNetwork } from "./network.ts";
import { SCENARIOS } from "./scenarios.ts";
import { type Manifest, Shop } from "./shop.ts";

interface Trial {
  readonly scenario: string;
  readonly manifest: Manifest;
}

/** The driver's only argument, as JSON. */
export interface DriverConfig {
  readonly folder: string;
  readonly trials: readonly Trial[];
  readonly parallel: number;
  /** The commands that run a source file. */
  readonly runtimes: readonly (readonly string[])[];
}

assertEquals(process.pid, 1, "Start this by `deno task kubernetes:check`, as it changes mounts");
const { folder, trials, parallel, runtimes }: DriverConfig = JSON.parse(process.argv[2]!);
await createNetwork();
const plane = new ControlPlane(folder);
await plane.start();
console.log(`Kubernetes ${(await plane.api.get<{ gitVersion: string }>("/version")).gitVersion}`);

let failed = 0;

async function runTrial({ scenario, manifest }: Trial): Promise<void> {
  const sinceMs = performance.now();
  const title = (): string =>
    `${scenario} --manifest ${manifest} (${Math.round((performance.now() - sinceMs) / 1_000)} s)`;
  await using shop = new Shop({ plane, namespace: `${scenario}-${manifest}`, manifest, runtimes });
  try {
    await shop.deploy();
    await SCENARIOS[scenario]!.run(shop);
    await shop.verify();
    console.log(`ok     ${title()}: ${shop.load.summary}`);
  } catch (error) {
    failed++;
    console.log(`FAILED ${title()}: ${shop.load.summary}\n`, error, `\n${await shop.describe()}`);
  }
}

const { shared = [], exclusive = [] } = Object.groupBy(
  trials,
  ({ scenario }) => SCENARIOS[scenario]!.isExclusive ? "exclusive" : "shared",
);
await Promise.all(Array.from({ length: parallel }, async () => {
  while (shared.length > 0) await runTrial(shared.shift()!);
}));
for (const trial of exclusive) await runTrial(trial);
console.log(`kubernetes: ${trials.length - failed} passed, ${failed} failed`);
process.exit(failed > 0 ? 1 : 0);
