/**
 * Replaces three members one at a time under load. Every mix of versions must become healthy and
 * serve the members, clients and CLIs of both versions.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { startPostgres } from "../../../cluster/coordination/postgres/_harness.ts";
import { MAX_PROTOCOL } from "../../../cluster/coordination/core/levels.ts";
import { readOnlyToken } from "../../../transport/secure/keys.ts";
import { freePorts } from "../../_free_ports.ts";
import { eventually, type Program } from "../../support/program.ts";
import { type Build, outputOf } from "../builds.ts";
import { temporaryDirectory } from "../fixtures.ts";
import type { UpgradeName } from "../releases.ts";
import type { ClientSettings } from "./client.ts";
import { type Contents, keysOf, type UpgradeEvent, violationsOf } from "./history.ts";
import { SECRET } from "./load.ts";
import type { MemberSettings } from "./member.ts";
import { UpgradeProcesses } from "./processes.ts";

/** The two sides of an upgrade. */
export interface Upgrade {
  readonly released: Build;
  /** The release's protocol. */
  readonly protocol: number;
  /** One build for each of the three members. */
  readonly current: readonly Build[];
}

const NAMES = ["a", "b", "c"];
/** Of each operation, by each process, in each mix of versions. */
const MIN_SUCCESSES = 12;

/** Returns a summary. @throws {Error} If the cluster stalls or violates a guarantee. */
export async function upgradeCluster(kind: UpgradeName, upgrade: Upgrade): Promise<string> {
  const { released, protocol, current } = upgrade;
  using dir = temporaryDirectory();
  await using database = kind === "postgres" ? await startPostgres() : undefined;
  await using processes = new UpgradeProcesses();
  const seeds = (await freePorts(NAMES.length)).map((port) => `127.0.0.1:${port}`);
  const startMember = (build: Build, i: number): Program =>
    processes.start(
      build,
      "member.ts",
      {
        dir: kind === "directories" || kind === "rollback" ? `${dir.path}/${i}` : undefined,
        databaseUrl: database?.url,
        options: {
          name: NAMES[i]!,
          listen: seeds[i]!,
          ...database ? { clusterName: "upgrade" } : { seeds },
          ...kind === "rollback" && build !== released && { maxProtocol: protocol },
        },
      } satisfies MemberSettings,
    );
  try {
    const members = NAMES.map((_, i) => startMember(released, i));
    await settle(members);
    const clients = [released, current[0]!].map((build) =>
      processes.start(build, "client.ts", { endpoints: seeds } satisfies ClientSettings)
    );
    await awaitProgress(processes, [...members, ...clients]);
    const steps = [...current, ...kind === "rollback" ? NAMES.map(() => released) : []];
    for (const [step, build] of steps.entries()) {
      const i = step % NAMES.length;
      await members[i]!.call("stopLoad");
      await members[i]!.call("close");
      await members[i]!.end();
      members[i] = startMember(build, i);
      await settle(members);
      const isUpgraded = step === NAMES.length - 1;
      if (isUpgraded) await awaitLevel(members[i], kind === "rollback" ? protocol : MAX_PROTOCOL);
      await awaitProgress(processes, [...members, ...clients]);
      // Each CLI calls a member of the other version.
      const target = { dir: dir.path, key: keysOf(processes.events, "write")[0]! };
      if (step === 0) await useCli(current[0]!, { ...target, url: seeds[1]! });
      // The CLI of 0.9.0 derives no token, but takes one as a login.
      const url = `http://any:${readOnlyToken(SECRET)}@${seeds[i]}/cluster`;
      if (step === 0 || isUpgraded) await useCli(released, { ...target, url });
    }
    await Promise.all([...members, ...clients].map((one) => one.call("stopLoad")));
    return await verify(processes.events, members[0]!);
  } catch (error) {
    console.log(processes.describe());
    throw error;
  }
}

async function settle(members: readonly Program[]): Promise<void> {
  await Promise.all(members.map((one) => one.call("operations"))); // fails at once after a crash
  await eventually(
    "all members are healthy",
    async () =>
      (await Promise.all(members.map((one) => one.call("isSettled", NAMES.length)))).every(Boolean),
  );
}

function awaitLevel(member: Program, level: number): Promise<void> {
  return eventually(
    `the level is ${level}`,
    async () => await member.call<number>("level") === level,
  );
}

async function awaitProgress({ events }: UpgradeProcesses, all: readonly Program[]): Promise<void> {
  const start = events.length;
  for (const program of all) {
    const recent = (type: UpgradeEvent["type"]): string[] =>
      keysOf(events.slice(start).filter(({ from }) => from === program), type);
    for (const type of await program.call<UpgradeEvent["type"][]>("operations")) {
      await eventually(
        `'${type}' works in process ${program.pid}`,
        () =>
          recent(type).length >= MIN_SUCCESSES &&
          (type !== "publish" || new Set(recent("received")).size === NAMES.length),
      );
    }
  }
  await eventually("the job runs", () => keysOf(events.slice(start), "job").length >= 2);
}

async function useCli(
  { command, folder }: Build,
  { url, key, dir }: { url: string; key: string; dir: string },
): Promise<void> {
  const cli = (...args: string[]): Promise<string> =>
    outputOf([...command, `${folder}cli/bin.mjs`, ...args, `--url=${url}`, "--timeout=60"], {
      cwd: folder,
      env: { CLUSTER_SECRET: SECRET, NO_COLOR: "1" },
    });
  assertStringIncludes(await cli("status", "--wait"), "healthy");
  assertStringIncludes(await cli("where", key), "127.0.0.1:");
  assertStringIncludes(await cli("get", "entries", key), key);
  assertStringIncludes(await cli("queues"), "tasks");
  // Only its leader lists a job, and the rebalance after a restart may be moving that.
  await eventually("the job is listed", async () => (await cli("jobs")).includes("tick"));
  const backup = `${dir}/${crypto.randomUUID()}.ck`;
  await cli("backup", backup);
  assert((await Deno.stat(backup)).size > 0);
}

async function verify(events: readonly UpgradeEvent[], member: Program): Promise<string> {
  const contents = await member.call<Contents>("contents", keysOf(events, "write"));
  // Only lost tasks can still disappear from the list, as the workers empty the queues.
  await eventually("every guarantee holds", () => {
    assertEquals(violationsOf(events, contents), []);
    return true;
  });
  return `${keysOf(events, "write").length} writes, ${contents.items.length} object calls, ` +
    `${keysOf(events, "task").length} tasks; ${
      events.filter((one) => one.error).length
    } calls failed`;
}
