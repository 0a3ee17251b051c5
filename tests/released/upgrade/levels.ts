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

/** Starts the member with an index in a build, after closing the one that ran there. */
type Replace = (i: number, build: Build, maxProtocol?: number) => Promise<Program>;
type Setup = Partial<PlainSettings> & { readonly isDurable?: boolean };

/** @throws {Error} If a member is not refused, or data is lost. */
export async function upgradeLevels({ released, current }: Upgrade): Promise<void> {
  const etcd = await startEtcd();
  const outcomes = await Promise.allSettled([
    withCluster({ isDurable: true }, (replace) => skipRelease(replace, released, current[0]!)),
    withCluster({}, (replace) => skipRelease(replace, released, current[1]!)),
    withCluster(
      { isDurable: true, strategy: "etcd", etcdUrl: etcd.endpoints[0] },
      (replace) => skipRelease(replace, released, current[2]!),
    ),
    withCluster({ isDurable: true }, (replace) => rollBack(replace, released, current[0]!)),
    withCluster({ strategy: "gossip" }, (replace) => ignoreOld(replace, released, current[0]!)),
  ]);
  await etcd.close();
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
}

async function withCluster(setup: Setup, use: (replace: Replace) => Promise<void>): Promise<void> {
  const { strategy = "raft", etcdUrl, isDurable } = setup;
  using dir = temporaryDirectory();
  await using processes = new UpgradeProcesses();
  const seeds = (await freePorts(NAMES.length)).map((port) => `127.0.0.1:${port}`);
  const members = new Map<number, Program>();
  await use(async (i, build, maxProtocol) => {
    await members.get(i)?.call("close");
    await members.get(i)?.end();
    members.delete(i);
    const options = {
      name: NAMES[i]!,
      listen: seeds[i]!,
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
  }).catch((error) => {
    console.log(`${JSON.stringify(setup)}\n${processes.describe()}`);
    throw error;
  });
}

/** The upgrade fails while old members run, and works by the steps that its error names. */
async function skipRelease(replace: Replace, released: Build, current: Build): Promise<void> {
  const [a] = await Promise.all(NAMES.map((_, i) => replace(i, released, OLD_LEVEL)));
  await (await healthy(a!)).call("write", KEYS);
  const { message } = await assertRejects(() => replace(2, current), Error);
  assertMatch(message, /\(a at 127\S+, b at 127\S+\): first upgrade every member to 0\.9\.0/);
  await healthy(await replace(2, released, OLD_LEVEL));
  for (const i of [0, 1]) await healthy(await replace(i, released));
  // The level is still low, since the record of the last member holds it there.
  const last = await healthy(await replace(2, current));
  assertEquals(await last.call("read", KEYS), KEYS);
}

async function rollBack(replace: Replace, released: Build, current: Build): Promise<void> {
  let [member] = await Promise.all(NAMES.map((_, i) => replace(i, current, MIN_PROTOCOL)));
  await (await healthy(member!)).call("write", KEYS);
  for (const i of NAMES.keys()) member = await healthy(await replace(i, released));
  assertEquals(await member!.call("read", KEYS), KEYS);
}

async function ignoreOld(replace: Replace, released: Build, current: Build): Promise<void> {
  const [member] = await Promise.all([
    replace(0, current),
    replace(1, released),
    replace(2, released, OLD_LEVEL),
  ]);
  await eventually("the old peer is ignored and named", async () => {
    assertMatch(
      (await member.call<ClusterHealth>("health")).reasons.join(),
      /ignores c, .*upgrade/,
    );
    assertEquals(await member.call("members"), ["a", "b"]);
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
