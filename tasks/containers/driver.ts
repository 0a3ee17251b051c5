/**
 * Runs inside the check's namespaces: starts the engine that runs containers, and takes the steps.
 *
 * @module
 */
import process from "node:process";
import { assertEquals } from "@std/assert";
import { outputOf } from "../kubernetes/processes.ts";
import { Engine } from "./engine.ts";
import { Shop } from "./shop.ts";
import { type Step, STEPS } from "./steps.ts";

assertEquals(process.ppid, 1, "Start this by `deno task containers:check`, as it changes mounts");
const [folder, runtime] = process.argv.slice(2) as [string, string];
await outputOf(["ip", "link", "set", "lo", "up"]);
// podman keeps network namespaces and runc its state there, whatever their settings.
await outputOf(["mount", "-n", "-t", "tmpfs", "tmpfs", "/run"]);
const engine = new Engine(folder, "runner");
await engine.start();
const shop = new Shop(folder, engine);

async function take({ run, size, isOutage, restarts = 0 }: Step): Promise<void> {
  const sinceMs = performance.now();
  await run(shop);
  await shop.verify(size);
  const failures = shop.load.failures.filter(({ sentAtMs }) => sentAtMs > sinceMs);
  if (!isOutage) assertEquals(failures.slice(0, 5), [], "Requests failed");
  const details = await Promise.all((await engine.members()).map((one) => engine.inspect(one)));
  const restarted = details.reduce((sum, { RestartCount }) => sum + RestartCount, 0);
  assertEquals(restarted, restarts, "The number of restarts after a crash");
}

let hasFailed = false;
for (const step of STEPS) {
  const sinceMs = performance.now();
  const report = (): string =>
    `${runtime}: ${step.name} (${Math.round((performance.now() - sinceMs) / 1_000)} s): ` +
    shop.load.summary;
  try {
    await take(step);
    console.log(`ok     ${report()}`);
  } catch (error) {
    hasFailed = true;
    console.log(`FAILED ${report()}\n`, error);
    for (const { Id, Names } of await engine.members()) {
      const command = [...engine.podman, "logs", "--tail=20", Id];
      console.log(`--- ${Names[0]}`);
      console.log(await outputOf(["sh", "-c", '"$@" 2>&1', "sh", ...command]));
    }
    break;
  }
}
shop[Symbol.dispose]();
// The namespaces' end would kill the containers too, but leave their control groups.
await outputOf([...engine.podman, "rm", "--all", "--force", "--time=0"]);
process.exit(hasFailed ? 1 : 0);
