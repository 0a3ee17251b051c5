/** The directories of three members with stores, settings, objects, alarms, jobs and locks. */
import type { Cluster } from "@ck/cluster";
import { exclusive, objects, once } from "@ck/cluster/objects";
import { assert, assertEquals } from "@std/assert";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { eventually } from "../../support/program.ts";
import { ENTRIES, LINES, VALUES } from "./cluster_values.ts";
import { awaitHealthy, closeAll, type Members, NAMES, range, startMembers } from "./members.ts";

/** Everything is written twice: before the snapshots and after them. */
const ERAS = ["snapshot", "log"];
const ALARM_MS = Date.UTC(2100, 0, 1);
const EVERY_SECOND = "* * * * * *";
/** Per member, enough for a Raft snapshot. */
const SETTING_CHANGES = 350;
const MAX_SCANS = 10;

/** The contents of `written.json`. */
interface Written {
  readonly beganMs: number;
  readonly jobs: Record<string, { dues: number[]; done: number; failed: number }>;
  readonly tokens: Record<string, string>;
  readonly partitions: number[];
  round: number;
}

const firedAlarms = new Set<string>();
const ballast = (round: number): string => `${round}`.padEnd(500_000, ".");
const partitionsOf = (cluster: Cluster): number[] =>
  range(200).map((i) => cluster.partition(`key ${i}`));

function defineBoxes(members: Members) {
  return members.map((cluster) =>
    objects(cluster, "box", (self) => ({
      put: (name: string, value: unknown) => self.storage.set(name, value),
      drop: (name: string) => self.storage.delete(name),
      add: (value: unknown) => self.storage.append(value),
      one: (name: string) => self.storage.get(name),
      lines: () => [...self.storage.entries("#")].map(([, value]) => value),
      size: () => self.storage.size,
      wake: (name: string, atMs: number) => self.alarm(name, new Date(atMs)),
      cancel: (name: string) => self.alarm(name, undefined),
      alarm: (name: string, due: Date) => void firedAlarms.add(`${self.key} ${name} ${+due}`),
    }))
  )[0]!;
}

interface Fixture {
  readonly members: Members;
  readonly boxes: ReturnType<typeof defineBoxes>;
  readonly written: Written;
}

export async function write(dir: string): Promise<void> {
  const beganMs = Date.now();
  const members = await startMembers(dir);
  const written = { beganMs, jobs: {}, tokens: {}, round: 0, partitions: partitionsOf(members[0]) };
  const fixture = { members, boxes: defineBoxes(members), written };
  const allHave = (file: RegExp): boolean =>
    NAMES.every((name) => readdirSync(`${dir}/${name}/data`).some((one) => file.test(one)));
  const both = members[0].store("both");
  await writeEra("snapshot", fixture);
  await Promise.all([both.set("deleted", "old"), both.set("changed", "old")]);
  await Promise.all(members.map(async (one) => {
    for (const i of range(SETTING_CHANGES)) await one.setting(`count ${one.self.name}`).set(i + 1);
  }));
  await eventually("each member has a snapshot", async () => {
    await both.set("ballast", ballast(++written.round));
    return allHave(/^snapshot-[\da-f]+$/);
  });
  await Promise.all([both.delete("deleted"), both.set("changed", "new")]);
  await writeEra("log", fixture);
  await closeAll(members);
  assert(allHave(/^snapshot-/) && allHave(/^log-/), "a snapshot or a log is missing");
  writeFileSync(`${dir}/written.json`, JSON.stringify(written));
}

async function writeEra(era: string, { members, boxes, written }: Fixture): Promise<void> {
  const [a, b, c] = members;
  const [store, box] = [a.store(era), boxes.get(era)];
  await store.update("paid", () => "first", { id: `payment ${era}` });
  await Promise.all([...ENTRIES].map(([key, value]) => store.set(key, value)));
  for (const [name, value] of [...VALUES, ["deleted", 1] as const]) {
    await Promise.all([b.setting(`${era} ${name}`).set(value), box.put(name, value)]);
  }
  await store.set("deleted", 1);
  await store.delete("deleted");
  await b.setting(`${era} deleted`).set(undefined);
  await box.drop("deleted");
  for (const line of LINES) await box.add(line);
  await box.wake("kept", ALARM_MS);
  await box.wake("cancelled", ALARM_MS - 1_000);
  await box.cancel("cancelled");

  const dues: number[] = [];
  const job = once(c, era, EVERY_SECOND, ({ due }) => {
    if (dues.push(+due) === 2) throw new Error("one run fails");
  });
  await eventually("the job has run", async () => (await job.stats()).done >= 2);
  job[Symbol.dispose]();
  await eventually("its last run has ended", async () => (await job.stats()).running === 0);
  written.jobs[era] = { dues, ...await job.stats() };
  for (const one of members) {
    written.tokens[era] = await exclusive(one, era, ({ token }) => String(token));
  }
}

export async function read(dir: string): Promise<void> {
  const written: Written = JSON.parse(readFileSync(`${dir}/written.json`, "utf8"));
  // In the past, only stored state can make a token larger or hold a job back.
  setWallClock(written.beganMs - 120_000);
  const members = await startMembers(dir);
  const fixture = { members, boxes: defineBoxes(members), written };
  const both = members[1].store("both");
  assertEquals(partitionsOf(members[0]), written.partitions);
  assertEquals([await both.get("deleted"), await both.get("changed")], [undefined, "new"]);
  assert(await both.get("ballast") === ballast(written.round), "the overwritten entry differs");
  for (const name of NAMES) {
    assertEquals(members[1].setting(`count ${name}`).value, SETTING_CHANGES);
  }
  for (const era of ERAS) await readEra(era, fixture);
  for (const era of ERAS) await resumeJob(era, fixture);
  assertEquals([...firedAlarms], []);
  await both.set("added", "now");
  await closeAll(members);

  setWallClock(ALARM_MS);
  const restarted = await startMembers(dir);
  defineBoxes(restarted);
  const alarms = ERAS.map((era) => `${era} kept ${ALARM_MS}`);
  await eventually("the alarms fire", () => alarms.every((one) => firedAlarms.has(one)));
  const reopened = restarted[2].store("both");
  assertEquals([await reopened.get("changed"), await reopened.get("added")], ["new", "now"]);
  await closeAll(restarted);
  assertEquals(firedAlarms, new Set(alarms));
}

async function readEra(era: string, { members, boxes, written }: Fixture): Promise<void> {
  const [store, box] = [members[1].store(era), boxes.get(era)];
  const deleted = ["deleted", undefined] as const;
  assertEquals(await store.update("paid", () => "again", { id: `payment ${era}` }), "first");
  for (const [key, value] of [...ENTRIES, deleted]) {
    assertEquals(await store.get(key), value, `entry ${era} ${key}`);
  }
  for (const one of members) assertEquals(await entriesInSync(one, era), ENTRIES);
  for (const [name, value] of [...VALUES, deleted]) {
    for (const one of members) assertEquals(one.setting(`${era} ${name}`).value, value);
    assertEquals(await box.one(name), value, `object ${era} ${name}`);
  }
  assertEquals(await box.size(), VALUES.length + LINES.length);
  await box.add("next");
  assertEquals(await box.lines(), [...LINES, "next"]);
  const token = await exclusive(members[0], era, ({ token }) => String(token));
  assert(BigInt(token) > BigInt(written.tokens[era]!), `the token of lock ${era} did not grow`);
}

/**
 * The result of the first scan during which all replicas were in sync. A member that starts 3 s after
 * a leader misses its deadline, and `entries()` omits those partitions until it is promoted again.
 */
async function entriesInSync(member: Cluster, store: string): Promise<Map<string, unknown>> {
  for (let scans = 1;; scans++) {
    await awaitHealthy([member]);
    const { partitions } = member;
    const entries = await Array.fromAsync(member.store(store).entries());
    if (member.partitions === partitions || scans === MAX_SCANS) return new Map(entries);
  }
}

async function resumeJob(era: string, { members, written }: Fixture): Promise<void> {
  const before = written.jobs[era]!;
  const dues: number[] = [];
  setWallClock(before.dues[0]! - 500);
  using job = once(members[2], era, EVERY_SECOND, ({ due }) => void dues.push(+due));
  await eventually("the job runs", () => dues.length > 0);
  assert(dues[0]! > before.dues.at(-1)!, `job ${era} repeated a run`);
  const { done, failed } = await job.stats();
  assertEquals([done >= before.done, failed], [true, before.failed]);
}

const RealDate = Date;

function setWallClock(timeMs: number): void {
  const shiftMs = timeMs - RealDate.now();
  const now = (): number => RealDate.now() + shiftMs;
  globalThis.Date = new Proxy(RealDate, {
    construct: (date, args, type) =>
      Reflect.construct(date, args.length > 0 ? args : [now()], type),
    get: (date, name) => name === "now" ? now : Reflect.get(date, name),
  });
}
