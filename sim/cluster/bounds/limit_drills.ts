/**
 * Sizes at each documented limit, and one past it. The data stays for a backup and a new member.
 *
 * @module
 */
import { queue } from "../../../cluster/services/messaging.ts";
import { oneOf } from "../../draw.ts";
import { checkBackup, expect, replace } from "./checks.ts";
import { jobOf, type Kind, KINDS } from "./holders.ts";
import { KIB, MIB } from "./invariants.ts";
import type { Site } from "./site.ts";
import {
  characters,
  jsonBytes,
  jsonCharacters,
  type Measure,
  type Script,
  SCRIPTS,
  textOf,
} from "./texts.ts";

const NAME = "limits";
const MAX_COMMAND_LENGTH = 8 * MIB;
/** Room for the other arguments of a command. */
const ENVELOPE_LENGTH = KIB;
const MAX_FAILURE_LENGTH = 16_384;

/** BullMQ's limit counts the command, which has the job's JSON as a string. */
const commandLength: Measure = (text) =>
  JSON.stringify(["addJobs", `bull:${NAME}`, [jobOf("within", text, 0)]]).length;

const VALUE_LIMITS: Readonly<Record<Kind, readonly [size: number, measure: Measure]>> = {
  store: [8 * MIB + 32, jsonCharacters],
  queue: [MIB, jsonCharacters],
  objects: [MIB, jsonBytes],
  bullmq: [MAX_COMMAND_LENGTH, commandLength],
};
const KEY_LENGTHS: Readonly<Record<Kind, number>> = {
  store: 4_096,
  queue: 200,
  objects: 1_024,
  bullmq: 4_096,
};

/** Returns a check that the data is still there. */
type Trial = (site: Site, script: Script) => Promise<(() => Promise<void>) | void>;

const valueLimit = (kind: Kind): Trial => async (site, script) => {
  const [size, measure] = VALUE_LIMITS[kind];
  const holder = () => site.application().holder(kind, NAME);
  const what = `a value of ${kind} in ${script}`;
  const text = textOf("", script, size, measure);
  await expectAccepted(what, holder().put("within", text));
  await expectRefused(what, () => holder().put("beyond", `${text}.`), "tooLarge");
  expect(await holder().get("beyond") === undefined, `${what} was refused, and is stored`);
  return async () => expect(await holder().get("within") === text, `${what} has changed`);
};

const keyLimit = (kind: Kind): Trial => async (site, script) => {
  const holder = () => site.application().holder(kind, NAME);
  const what = `a key of ${kind} in ${script}`;
  const key = textOf("", script, KEY_LENGTHS[kind], characters);
  await expectRefused(what, () => holder().put(`${key}.`, "value"), "TypeError", "RangeError");
  try {
    await holder().put(key, "value");
  } catch (error) {
    const isMalformed = !key.isWellFormed() && (error as Error).name === "TypeError";
    return expect(isMalformed, `${what} was refused at its limit: ${error}`);
  }
  return async () => expect(await holder().get(key) === "value", `${what} was lost`);
};

/** A result beyond the limit is not stored, a long failure is cut, and neither repeats its task. */
const taskOutcomes: Trial = async (site, script) => {
  const { cluster } = site.pick(site.members);
  const tasks = queue<string, string>(cluster, "outcomes", { keepResultMs: 86_400_000 });
  const text = textOf("", script, MIB, jsonCharacters);
  const ids = ["within", "beyond", "fails"], runs: string[] = [];
  const worker = tasks.work(({ id }) => {
    runs.push(id);
    if (id === "fails") throw new Error(text);
    return id === "within" ? text : `${text}.`;
  });
  for (const id of ids) await tasks.add("", { id, attempts: id === "fails" ? 1 : 3 });
  expect(await tasks.result("within") === text, `a result in ${script} has changed`);
  await expectRefused("a result", () => tasks.result("beyond"), "resultNotStored");
  const message = await tasks.result("fails").then(() => "", (error) => error.message);
  expect(
    message.length > 0 && message.length <= MAX_FAILURE_LENGTH,
    `a failure in ${script} has ${message.length} characters`,
  );
  await worker.close();
  expect(runs.length === ids.length, `a large outcome repeated its task: ${runs}`);
};

/** One job has a row of its log, a progress and a result, each at the limit. */
const jobOutcomes: Trial = async (site, script) => {
  const { bullmq } = site.application(), name = "bull:outcomes";
  const size = MAX_COMMAND_LENGTH - ENVELOPE_LENGTH;
  const json = JSON.stringify(
    textOf("", script, size, (one) => jsonCharacters(JSON.stringify(one))),
  );
  const row = textOf("", script, KIB, characters);
  const attempt = { id: "job", token: "token", nowMs: 0 };
  const finish = (text: string) =>
    bullmq.call(name, "finish", attempt, {
      state: "completed",
      text,
      retention: {},
      maxAttempts: 1,
      maxPoints: 0,
    }, null);
  await bullmq.call(name, "addJobs", [jobOf("job", "", 0)]);
  await bullmq.call(name, "claim", { token: "token", nowMs: 0, lockMs: 3_600_000 });
  await bullmq.call(name, "addLog", "job", row, 0);
  await expectAccepted("a progress", bullmq.call(name, "setProgress", "job", json));
  await expectRefused("a result", () => finish(json + " ".repeat(ENVELOPE_LENGTH)), "tooLarge");
  await expectAccepted("a result", finish(json));
  return async () => {
    const { fields } = (await site.application().bullmq.call(name, "job", "job", false))!;
    expect(fields.progress === json && fields.returnvalue === json, "a job's outcome has changed");
  };
};

/** An object's arguments, its results and all its data have 16 MiB each. */
const objectLimits: Trial = async (site, script) => {
  const box = () => site.application().boxes.get("large");
  const part = textOf("", script, MIB - KIB, jsonBytes);
  await expectRefused("an argument", () => box().echo(".".repeat(16 * MIB)), "tooLarge");
  await expectRefused("a result", () => box().repeat(".", 16 * MIB), "tooLarge");
  const whole = part.repeat(16);
  expect(await box().echo(whole) === whole, `an argument in ${script} has changed`);
  for (let i = 0; i < 16; i++) await expectAccepted("an object's data", box().put(`${i}`, part));
  await expectRefused("an object's data", () => box().put("16", part), "tooLarge");
  return async () => expect(await box().get("15") === part, "an object's data has changed");
};

/** Tries the limits of 1 MiB. */
export function mediumSizes(site: Site): Promise<void> {
  const kinds = KINDS.filter((kind) => VALUE_LIMITS[kind][0] === MIB);
  return runTrials(site, ...kinds.map(valueLimit), taskOutcomes);
}

/** Each of these takes seconds. */
export const LARGEST_SIZES: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  largestValue: (site) => runTrials(site, valueLimit("store")),
  largestJob: (site) => runTrials(site, valueLimit("bullmq")),
  largestOutcomes: (site) => runTrials(site, jobOutcomes),
  largestObject: (site) => runTrials(site, objectLimits),
};

async function runTrials(site: Site, ...trials: readonly Trial[]): Promise<void> {
  // A result is stored in its job, beside the progress, and in an event.
  site.invariants.itemBytes = 3 * 3 * MAX_COMMAND_LENGTH;
  // With a stream of their own, a seed keeps its scripts when a change alters the faults before them.
  const random = site.world.streams.named("scripts");
  const checks = [];
  for (const trial of [...KINDS.map(keyLimit), ...trials]) {
    checks.push(await trial(site, oneOf(random, SCRIPTS)));
  }
  await checkBackup(site);
  await replace(site, [site.pick(site.members)]);
  for (const check of checks) await check?.();
}

async function expectAccepted(what: string, call: Promise<unknown>): Promise<void> {
  const result = await call.catch((error) => error);
  const isRefused = result instanceof Error || typeof result === "number";
  expect(!isRefused, `${what} was refused at its limit: ${result}`);
}

/** @param causes The reasons or classes of which the error must have one. */
async function expectRefused(
  what: string,
  call: () => Promise<unknown>,
  ...causes: readonly string[]
): Promise<void> {
  const error = await Promise.resolve().then(call).then(() => undefined, (error) => error);
  expect(
    causes.includes(error?.reason ?? error?.name),
    `${what} past its limit was ${
      error ? `refused with ${String(error).slice(0, 200)}` : "accepted"
    }`,
  );
}
