/**
 * This release beside real members at a level that it does not speak, which 0.9.0 provides with
 * `maxProtocol`, and 0.9.0 on a cluster that this release has bootstrapped.
 *
 * @module
 */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { startEtcd } from "../../../cluster/coordination/etcd/client/_harness.ts";
import { MIN_PROTOCOL } from "../../../cluster/coordination/core/levels.ts";
import type { ClusterHealth } from "../../../cluster/member/monitoring/health.ts";
import { freePorts } from "../../_free_ports.ts";
import { eventually, type Program } from "../../support/program.ts";
import type { Build } from "../builds.ts";
import { temporaryDirectory } from "../fixtures.ts";
import type { Upgrade } from "./cluster.ts";
import type { PlainSettings } from "./plain_member.ts";
import { UpgradeProcesses } from "./processes.ts";

const NAMES = ["a", "b", "c"];
const KEYS = Array.from({ length: 200 }, (_, i) => `${i}`);
const OLD_LEVEL = MIN_PROTOCOL - 1;

/** The members of one cluster. */
interface Members {
  readonly isDurable: boolean;
  /** Starts the member with an index in a build, after stopping the one that ran there. */
  replace(i: number, build: Build, maxProtocol?: number): Promise<Program>;
  stop(i: number): Promise<void>;
  /** The end of each process's log. */
  logs(): string;
}

type Setup = Partial<PlainSettings> & { readonly isDurable?: boolean };

/** @throws {Error} If a member is not refused, or data is lost. */
export async function upgradeLevels({ released, current }: Upgrade): Promise<void> {
  const etcd = await startEtcd();
  const outcomes = await Promise.allSettled([
    withCluster({ isDurable: true }, (members) => skipRelease(members, released, current[0]!)),
    withCluster({}, (members) => skipRelease(members, released, current[1]!)),
    withCluster(
      { isDurable: true, strategy: "etcd", etcdUrl: etcd.endpoints[0] },
      (members) => skipRelease(members, released, current[2]!),
    ),
    withCluster({ isDurable: true }, (members) => rollBack(members, released, current[0]!)),
    withCluster({ strategy: "gossip" }, (members) => ignoreOld(members, released, current[0]!)),
  ]);
  await etcd.close();
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}

async function withCluster(setup: Setup, use: (members: Members) => Promise<void>): Promise<void> {
  const { strategy = "raft", etcdUrl, isDurable = false } = setup;
  using dir = temporaryDirectory();
  await using processes = new UpgradeProcesses();
  const addrs = (await freePorts(NAMES.length + 1)).map((port) => `127.0.0.1:${port}`);
  const seeds = addrs.slice(0, NAMES.length);
  const members = new Map<number, Program>();
  const stop = async (i: number): Promise<void> => {
    await members.get(i)?.call("close");
    await members.get(i)?.end();
    members.delete(i);
  };
  const replace: Members["replace"] = async (i, build, maxProtocol) => {
    await stop(i);
    const options = {
      name: NAMES[i] ?? "new",
      listen: addrs[i]!,
      ...strategy === "etcd" ? { clusterName: "levels" } : { seeds },
      ...maxProtocol !== undefined && { maxProtocol },
    };
    const settings = {
      options,
      strategy,
      etcdUrl,
      dir: isDurable ? `${dir.path}/${i}` : undefined,
    };
    const member = processes.start(build, "plain_member.ts", settings satisfies PlainSettings);
    await member.call("join");
    members.set(i, member);
    return member;
  };
  await use({ isDurable, replace, stop, logs: () => processes.describe() }).catch((error) => {
    console.log(`${JSON.stringify(setup)}\n${processes.describe()}`);
    throw error;
  });
}

/** The upgrade fails while old members run, and works by the steps that its error names. */
async function skipRelease(members: Members, released: Build, current: Build): Promise<void> {
  const { replace, stop, logs, isDurable } = members;
  const [a] = await Promise.all(NAMES.map((_, i) => replace(i, released, OLD_LEVEL)));
  await (await healthy(a!)).call("write", KEYS);
  const { message } = await assertRejects(() => replace(2, current), Error);
  assertMatch(message, /\(a at 127\S+, b at 127\S+\): first upgrade every member to 0\.9\.0/);
  await healthy(await replace(2, released, OLD_LEVEL));
  for (const i of [0, 1]) await healthy(await replace(i, released));
  await stop(2);
  // The record of a durable member holds the level down, so a newcomer waits until it has returned.
  const [, last] = await Promise.all([
    replace(NAMES.length, current),
    eventually(
      "the newcomer waits",
      () => !isDurable || logs().includes("reach protocol version 9"),
    )
      .then(() => replace(2, current)),
  ]);
  assertEquals(await last.call<string[]>("read", KEYS), KEYS);
}

async function rollBack({ replace }: Members, released: Build, current: Build): Promise<void> {
  let [member] = await Promise.all(NAMES.map((_, i) => replace(i, current, MIN_PROTOCOL)));
  await (await healthy(member!)).call("write", KEYS);
  for (const i of NAMES.keys()) member = await healthy(await replace(i, released));
  assertEquals(await member!.call<string[]>("read", KEYS), KEYS);
}

async function ignoreOld({ replace }: Members, released: Build, current: Build): Promise<void> {
  const [member] = await Promise.all([
    replace(0, current),
    replace(1, released),
    replace(2, released, OLD_LEVEL),
  ]);
  await eventually("the old peer is ignored and named", async () => {
    const { status, reasons } = await member.call<ClusterHealth>("health");
    assertMatch(`${status} ${reasons}`, /^degraded .*ignores c, .*upgrade/);
    assertEquals(await member.call<string[]>("members"), ["a", "b"]);
    return true;
  });
}

async function healthy(member: Program): Promise<Program> {
  await eventually("the cluster is healthy", async () => {
    const { status, ready } = await member.call<ClusterHealth>("health");
    return status === "healthy" && ready &&
      (await member.call<string[]>("members")).length === NAMES.length;
  });
  return member;
}
