/**
 * Runs one schedule, as the first process of new network and process namespaces. It exits with 0 if
 * the schedule passes.
 *
 * @module
 */
import { loadavg } from "node:os";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { eventually } from "../../tests/support/program.ts";
import {
  checkCounters,
  checkLocks,
  checkMessages,
  checkRegisters,
  checkTasks,
} from "./checkers.ts";
import { faultSteps, type Steps } from "./faults.ts";
import { Fleet, type RunConfig } from "./fleet.ts";
import { recoverySteps, transferSteps } from "./measurements.ts";
import { CLIENT, parseSchedule, ROLES } from "./schedule.ts";
import { Timeline } from "./timeline.ts";
import { Workload } from "./workload.ts";

const TIMEOUT_MS = 600_000;

const config: RunConfig = JSON.parse(process.argv[2]!);
const { setup, steps } = parseSchedule(config.schedule);
const fleet = new Fleet(setup, config);
const { history, failures } = fleet;
const workload = new Workload(fleet);
const timeline = new Timeline();
const actions = {
  ...faultSteps(fleet),
  ...recoverySteps(fleet, workload),
  ...transferSteps(fleet),
} as Required<Steps>;

/** The members' names in the order of {@link ROLES}. */
async function assignRoles(): Promise<string[]> {
  const leader = await fleet.serving[0]?.program?.call<string>("controller");
  return fleet.members.map(({ name }) => name).sort((a, b) =>
    Number(b === leader) - Number(a === leader)
  );
}

async function startup(): Promise<void> {
  await eventually(
    "all processes are ready",
    () => failures.length > 0 || fleet.running.every(({ status }) => status?.ready),
  );
  if (failures.length > 0) throw new Error("startup failed");
}

async function play(): Promise<void> {
  await fleet.boot();
  await startup();
  if (setup.client) fleet.start(await fleet.add(setup.client, CLIENT));
  await startup();
  workload.resume();
  await actions.settle("90");
  let roles = await assignRoles();
  for (const [verb, ...words] of steps) {
    const args = words.map((word) =>
      word.replace(/[A-Z]/g, (role) => roles[ROLES.indexOf(role)] ?? role)
    );
    const original = `${args}` === `${words}` ? [] : [`(${words.join(" ")})`];
    console.log((performance.now() / 1_000).toFixed(1).padStart(6), "", verb, ...args, ...original);
    const result = await actions[verb](...args);
    if (result) console.log(`        ${result}`);
    if (verb === "settle") roles = await assignRoles();
  }
  workload.pause();
  if (!await workload.readBack()) throw new Error("the final reads failed");
  await eventually("all tasks ran", () => checkTasks(history).violations.length === 0).catch(
    () => {},
  );
}

function checkSafety(isComplete: boolean): void {
  const verdicts = Object.entries({
    registers: checkRegisters(history, config.porcupine, `${config.directory}/illegal.html`),
    counters: checkCounters(history),
    locks: checkLocks(history),
    messages: checkMessages(history),
    ...isComplete && { tasks: checkTasks(history) },
  });
  for (const [name, { violations }] of verdicts) {
    const summary = `${name}: ${violations.length} violations, such as ${
      violations.slice(0, 3).join(", ")
    }`;
    if (name === "registers" && setup["stale-reads"]) {
      if (violations.some((one) => one.endsWith("not linearizable"))) {
        console.log(`as expected, ${summary}`);
      } else failures.push("Porcupine found no stale read");
    } else if (violations.length > 0) failures.push(`UNSAFE ${summary}`);
  }
  const counts = verdicts.map(([name, { checked }]) => `${name} ${checked}`);
  console.log(`checked: ${counts.join(", ")}; load average ${loadavg()[0]!.toFixed(1)}`);
}

process.stdin.on("end", () => process.exit(1)).resume();
setInterval(() => timeline.sample(fleet.machines, performance.now(), setup.kind === "node"), 250);
const timeout = delay(TIMEOUT_MS).then(() => Promise.reject(new Error("the schedule timed out")));
const isComplete = await Promise.race([play(), timeout]).then(() => true, (error) => {
  failures.push(error.message);
  actions.sockets("*");
  return false;
});
workload.pause();
await Promise.all(fleet.running.map((machine) => fleet.end(machine, "SIGKILL")));
console.log(timeline.draw(history.calls));
for (const name of ["calls", "events"] as const) {
  fleet.save(
    `${name}.jsonl`,
    history[name].map((record) => `${JSON.stringify(record)}\n`).join(""),
  );
}
checkSafety(isComplete);
for (const failure of failures) console.log(`failure: ${failure}`);
process.exit(failures.length === 0 ? 0 : 1);
