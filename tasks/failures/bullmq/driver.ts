// deno-lint-ignore-file no-console
/**
 * Runs one trial, as the first process of new network and process namespaces, which end with it.
 *
 * @module
 */
import process from "node:process";
import { violationsOf } from "./checks.ts";
import { Deployment, type TrialConfig } from "./deployment.ts";
import { TRIALS } from "./trials.ts";

const config: TrialConfig = JSON.parse(process.argv[2]!);
const { persistence, run } = TRIALS[config.trial]!;
const deployment = await Deployment.start(config, persistence);
await run(deployment);
const contents = await deployment.drain();
const violations = violationsOf(deployment.incarnations, contents, persistence !== undefined);
const runs = deployment.incarnations.flatMap(({ reports }) => reports)
  .filter(({ type }) => type === "ran");
console.log(`${contents.jobs.length} jobs, ${runs.length} runs, ${contents.events.length} events`);
for (const violation of violations.slice(0, 20)) console.log(`  ${violation}`);
process.exit(violations.length === 0 ? 0 : 1);
