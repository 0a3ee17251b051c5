// deno-lint-ignore-file no-console
/**
 * `deno task demo:page [--once] [--picture FILE]` shows the dashboard of ten members in three
 * zones, on Deno, Bun and Node. One is killed with SIGKILL, its replicas are rebuilt, and it
 * rejoins. This repeats until Ctrl-C.
 *
 * `--once` exits after one round, with 0 only if the status showed every step. `--picture
 * docs/operating/dashboard.png` takes a screenshot with Chromium after the first kill, and exits.
 *
 * @module
 */
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Invocation } from "../../cli/invocation.ts";
import { Remote } from "../../cli/remote.ts";
import type { Status } from "../../dashboard/status.ts";
import { openBrowser } from "../../tests/_harness_browser.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess } from "../../tests/_harness_members.ts";
import { allCommands, packages } from "../runtimes.ts";
import { help, parseOrExit } from "../usage.ts";

help(import.meta.url);
const { values: { picture, once = picture !== undefined } } = parseOrExit(
  "run the demo",
  () => parseArgs({ options: { once: { type: "boolean" }, picture: { type: "string" } } }),
);
await packages();
const { bun, deno, node } = await allCommands();
const commands = [bun, deno, node];
const ZONES = "aaabbbcccc";
const VICTIM = 4;
const hasWorkload = !once || picture !== undefined;

const ports = await freePorts(ZONES.length);
const addrs = ports.map((port) => `127.0.0.1:${port}`);
const url = `http://${addrs[0]}/cluster`;
const start = (i: number) =>
  new MemberProcess(
    ports[i]!,
    [addrs.slice(0, 3).join(), `shop-${i + 1}`, `zone-${ZONES[i]}`, ...hasWorkload ? ["shop"] : []],
    commands[i % commands.length]!,
    new URL("./page_member.ts", import.meta.url),
  );
const browser = picture === undefined ? undefined : await openBrowser();
const members = ports.slice(0, -1).map((_, i) => start(i));
const remote = new Remote(new Invocation([]), [url]);
for (const name of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(name, () => remote.close());
}

let passed = 0;
async function shows(what: string, holds: (status: Status) => boolean): Promise<void> {
  const status = await remote.until(holds, 120_000);
  if (!holds(status)) throw new Error(`Not seen: ${what}. ${status.health.reasons.join("; ")}`);
  passed++;
  console.log(`${(performance.now() / 1_000).toFixed(1).padStart(6)} s  ${what}`);
}

const isBalanced = (count: number) => ({ health, members, rebalance, moves }: Status) =>
  health.status === "healthy" && members.length === count && rebalance === undefined &&
  moves.length === 0 && members.every(({ leads }) => leads > 0);
const pauseForViewer = () => pause(once ? 0 : 10_000, undefined, { signal: remote.signal });

async function killOne(): Promise<void> {
  await members[VICTIM]!.end("SIGKILL");
  await shows(
    `shop-${VICTIM + 1} was killed: it is down, and its partitions have failed over`,
    ({ members }) => members.some(({ state, leads }) => state === "down" && leads === 0),
  );
}

async function takeScreenshot(path: string): Promise<void> {
  const page = await browser!.newPage({
    viewport: { width: 1360, height: 800 },
    deviceScaleFactor: 1.25,
  });
  await page.goto(url);
  await shows("the plots have samples", ({ inventory }) => (inventory?.traffic.length ?? 0) >= 6);
  await killOne();
  await page.locator("[data-state=down]").waitFor();
  const { y, height } = (await page.locator("#members").boundingBox())!;
  const clip = { x: 0, y: 0, width: 1360, height: y + height + 12 };
  await page.screenshot({ path, fullPage: true, clip });
}

async function playRounds(): Promise<void> {
  await pauseForViewer();
  members.push(start(members.length));
  await shows(
    "the tenth gets its share",
    ({ members }) => members.length === 10 && members.every(({ holds }) => holds >= 9),
  );
  do {
    await killOne();
    await shows(
      "it is evicted, and its replicas are rebuilt",
      ({ members, moves }) => members.length === 9 && moves.some(({ bytes }) => bytes),
    );
    await shows("nine members hold all replicas", isBalanced(9));
    await pauseForViewer();
    members[VICTIM] = start(VICTIM);
    await shows("it is back, and has its share", isBalanced(10));
    await pauseForViewer();
  } while (!once);
}

let failed = 0;
try {
  await shows(`nine members share 64 partitions: open ${url}`, isBalanced(9));
  await (picture === undefined ? playRounds() : takeScreenshot(picture));
} catch (error) {
  if (!remote.signal.aborted) console.error(error);
  failed = Number(once || !remote.signal.aborted);
} finally {
  await Promise.all([...members.map((one) => one.end("SIGKILL")), browser?.close()]);
}
console.log(`demo:page: ${passed} passed, ${failed} failed`);
Deno.exit(failed);
