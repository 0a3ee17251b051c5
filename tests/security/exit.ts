import { setTimeout as delay } from "node:timers/promises";
import { runtime, type RuntimeName } from "../../tasks/runtimes.ts";
import { freePorts } from "../_free_ports.ts";
import { Program } from "../support/program.ts";

/** Twice the time that `down` waits, so that only an announcement ends the session in time. */
const LEASE_MS = 60_000;

/** A process that exits must still get its last, synchronous write through the encryption. */
export async function checkAnnouncedExit(name: RuntimeName): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const seeds = await freePorts(3), options = { runtime: await runtime(name) };
  const members = seeds.map(() =>
    stack.use(Program.of(new URL("../support/store_member_main.ts", import.meta.url), options))
  );
  const settings = {
    seeds,
    secret: crypto.randomUUID(),
    encryption: "required",
    leaseMs: LEASE_MS,
  };
  await Promise.all(members.map((one, at) => one.call("join", { ...settings, port: seeds[at] })));
  for (const one of members) await one.call("settled", 3);
  await delay(LEASE_MS / 3); // probes open the connections that carry the announcement
  const sinceMs = performance.now();
  members[2]!.stdin.end();
  await members[0]!.call("down", [seeds[2]]);
  return `noticed after ${Math.round(performance.now() - sinceMs)} ms`;
}
