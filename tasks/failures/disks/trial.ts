/** Prepares the directories of a stopped cluster, and boots copies of them with one damage. @module */
import { assert } from "@std/assert";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Prng } from "../../../kit/pure/prng.ts";
import { type Harm, harm, pathsOf, type Target } from "./damage.ts";
import { type Member, NAMES, Site } from "./site.ts";

export const STOPS = ["clean", "kill"] as const;
/** When the damaged member boots. */
export const ORDERS = ["first", "last"] as const;

const LAST_ROUND = 4;
/** Just too little for a data snapshot. */
const SNAPSHOT_MEGABYTES = 33;
const BOOT_GAP_MS = 1_000;
/** A trial that needs an eviction fails. */
const TRIAL_MS = 60_000;
const PREPARATION_MS = 180_000;

/** One cluster's addresses, and a folder for its directories. Copies keep both, so its trials run in turn. */
export interface Lane {
  readonly root: string;
  readonly addrs: readonly string[];
  readonly stop: typeof STOPS[number];
  readonly order: typeof ORDERS[number];
}

/** Leaves `stopped/` with the last round, and `older/` with the first and earlier snapshots. */
export function prepare(lane: Lane): Promise<void> {
  return run(lane, PREPARATION_MS, async (site, live, notes) => {
    const members = await Promise.all(NAMES.map((name) => site.spawn(name)));
    const writer = members[0]!;
    await Promise.all(NAMES.map((name) => site.join(name)));
    await site.replicated();
    for (let round = 1; round <= LAST_ROUND; round++) {
      notes.push(`began round ${round}`);
      await members[round % members.length]!.call("write", round);
      if (round > 2) continue;
      await renew(live, "raft-snapshot", () => writer.call("growRaftLog"));
      // The last megabytes come slowly, so that the next log starts nearly empty.
      await writer.call("growDataLog", SNAPSHOT_MEGABYTES);
      await renew(live, "data-snapshot", async () => {
        await writer.call("growDataLog", 1);
        await delay(1_500);
      });
      if (round === 1) copyPaused(members, live, join(lane.root, "older"));
    }
    const { isReplicated } = await writer.call("view");
    assert(isReplicated, "a replica fell behind during the last writes");
    if (lane.stop === "clean") await Promise.all(members.map((one) => one.call("close")));
    await Promise.all(members.map((one) => one.end()));
    cpSync(live, join(lane.root, "stopped"), { recursive: true });
  });
}

/** Runs one trial on a prepared lane, and describes its damage and outcome. */
export function tryHarm(lane: Lane, one: Harm, random: Prng): Promise<string> {
  return run(lane, TRIAL_MS, async (site, live, notes) => {
    const damaged = NAMES[Math.floor(random() * NAMES.length)]!;
    const intact = NAMES.filter((name) => name !== damaged);
    cpSync(join(lane.root, "stopped"), live, { recursive: true });
    const where = harm(join(live, damaged), join(lane.root, "older", damaged), one, random);
    notes.push(`${damaged}/${where}`);
    await Promise.all(NAMES.map((name) => site.spawn(name)));
    const boot = async (name: string) => {
      await expectRound(name, await site.join(name, name === damaged), LAST_ROUND);
    };
    if (lane.order === "first") {
      await Promise.all(
        [damaged, ...intact].map((name, at) => delay(at * BOOT_GAP_MS).then(() => boot(name))),
      );
    } else {
      // A partition may wait for the damaged member, if a clean stop has left it one of two replicas.
      const booted = Promise.all(intact.map(boot));
      await Promise.race([booted, delay(4 * BOOT_GAP_MS)]);
      await Promise.all([booted, boot(damaged)]);
    }
    await site.replicated();
    const member = site.members.get(damaged)!;
    for (const [name, remote] of site.members) await expectRound(name, remote, LAST_ROUND);
    await member.call("write", LAST_ROUND + 1);
    await expectRound(intact[0]!, site.members.get(intact[0]!)!, LAST_ROUND + 1);
    const { reasons } = await member.call("view");
    return [...notes, ...site.failedStarts, ...reasons].join("; ");
  });
}

async function expectRound(name: string, member: Member, round: number): Promise<void> {
  const wrong = await member.call("mismatches", round);
  assert(wrong.length === 0, `on ${name}, ${wrong.join(", ")} in place of ${round}`);
}

/** Grows a log until every member has a new snapshot. */
async function renew(live: string, target: Target, grow: () => Promise<void>): Promise<void> {
  const latest = () => NAMES.map((name) => pathsOf(join(live, name), target).at(-1));
  const before = latest();
  while (latest().some((path, at) => path === before[at])) await grow();
}

/** Copies the directories as a snapshot of their volumes would. */
function copyPaused(members: readonly Member[], from: string, to: string): void {
  for (const one of members) one.signal("SIGSTOP");
  cpSync(from, to, { recursive: true });
  for (const one of members) one.signal("SIGCONT");
}

/** Gives `body` fresh processes and a deadline. A failure includes its notes, and the members' health and logs. */
async function run<T>(
  { root, addrs }: Lane,
  timeoutMs: number,
  body: (site: Site, live: string, notes: string[]) => Promise<T>,
): Promise<T> {
  const live = join(root, "live"), notes: string[] = [];
  rmSync(live, { recursive: true, force: true });
  await using site = new Site(live, addrs);
  const ended = new AbortController();
  const timedOut = delay(timeoutMs, undefined, ended).then(() => {
    throw new Error(`no result in ${timeoutMs / 1_000} s`);
  });
  try {
    return await Promise.race([body(site, live, notes), timedOut]);
  } catch (error) {
    for (const [name, remote] of site.members) {
      const view = await Promise.race([remote.call("view").catch(() => {}), delay(BOOT_GAP_MS)]);
      notes.push(`${name}: ${view ? [view.status, ...view.reasons].join("; ") : "has not joined"}`);
    }
    throw new Error(
      [(error as Error).message, ...notes, ...site.failedStarts, site.logs].join("\n"),
    );
  } finally {
    ended.abort();
  }
}
