// deno-lint-ignore-file no-console
/**
 * `deno task security [WORD]…` runs the checks whose names have all these words.
 *
 * - `proxy`: each kind of member, mounted on the three runtimes behind Debian's `nginx` and
 *   `haproxy`, admits no stranger, shows no value on the wire and fails no request in a rolling
 *   deploy. The manual's proxy rules must hold. Each `control` shows the opposite with `secret: false`.
 * - `memory`: unfinished requests without the secret hold little memory, on every route.
 * - `exit`: an exiting process still announces its exit.
 * - `noise`: the handshake works with an independent implementation, which needs Go.
 *
 * @module
 */
import process from "node:process";
import { packages, RUNTIMES } from "../../tasks/runtimes.ts";
import { help, usage } from "../../tasks/usage.ts";
import { endProgramsAtExit } from "../support/program.ts";
import { checkDeployment } from "./deployment.ts";
import { checkIndependentPeer } from "./independent_peer.ts";
import { checkMemory } from "./memory.ts";
import { PROXIES } from "./real_proxy.ts";
import { checkAnnouncedExit } from "./exit.ts";

help(import.meta.url);
const checks = new Map<string, () => Promise<string>>();
for (const role of ["dialler", "acceptor"]) {
  for (const cipher of ["AESGCM", "ChaChaPoly"]) {
    checks.set(`noise ${role} ${cipher}`, () => checkIndependentPeer(role, cipher));
  }
}
for (const name of RUNTIMES) checks.set(`memory ${name}`, () => checkMemory(name));
for (const name of RUNTIMES) checks.set(`exit ${name}`, () => checkAnnouncedExit(name));
for (const kind of ["Node", "RaftNode", "Cluster"] as const) {
  for (const proxy of PROXIES) {
    checks.set(`proxy ${kind} ${proxy} control`, () => checkDeployment(kind, proxy, false));
    checks.set(
      `proxy ${kind} ${proxy} secret`,
      () => checkDeployment(kind, proxy, crypto.randomUUID()),
    );
  }
}

const chosen = [...checks].filter(([name]) =>
  Deno.args.every((word) => name.split(" ").includes(word))
);
if (chosen.length === 0) {
  usage(`No check has these words. There are: ${[...checks.keys()].join(", ")}`);
}
endProgramsAtExit();
await packages();
let failed = 0;
for (const [name, check] of chosen) {
  try {
    console.log(`ok     ${name} (${await check()})`);
  } catch (error) {
    failed++;
    console.log(`FAILED deno task security ${name}\n`, error);
  }
}
console.log(`security: ${chosen.length - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
