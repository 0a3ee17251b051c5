/**
 * The steps of the check, in order. Each continues with the containers of the one before.
 *
 * @module
 */
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { assert, assertEquals } from "@std/assert";
import { until } from "../kubernetes/processes.ts";
import type { Shop } from "./shop.ts";

/** One operation on the running shop. */
export interface Step {
  readonly name: string;
  /** The number of members afterwards. */
  readonly size: number;
  /** Whether requests may fail meanwhile. */
  readonly isOutage?: true;
  /** The number of containers that have crashed and restarted, afterwards. Default: 0. */
  readonly restarts?: number;
  run(shop: Shop): Promise<unknown>;
}

const NEW_RELEASE = "This is the new release.";
const DEAD_RELEASE = "This release serves no users.";

export const STEPS: readonly Step[] = [{
  name: "start",
  size: 3,
  async run(shop) {
    const out = await shop.terminal.type("Start");
    assert(/^123/m.test(out), `The three members did not count to 3:\n${out}`);
    shop.token = out.trim().split("\n").at(-1)!;
    const page =
      "curl -sS -o /dev/null -w '%{http_code} ' -H 'accept: text/html' localhost:8081/cluster";
    const codes = await shop.terminal.run(`${page}; ${page} -u :${shop.token}`);
    assertEquals(codes.trim(), "401 200", "The dashboard without and with the token");
    await shop.terminal.run(
      "docker compose run --rm --entrypoint sh ck-cluster -c '[ -e server.ts ] && [ ! -e .env ]'",
    );
    await shop.admitUsers();
  },
}, {
  name: "backup",
  size: 3,
  async run(shop) {
    const before = shop.load.ranges;
    await shop.terminal.type("Back up");
    shop.backedUp = shop.load.ranges.map(({ max }, i) => ({ min: before[i]!.min, max }));
  },
}, {
  name: "update",
  size: 3,
  async run({ terminal }) {
    appendFileSync(`${terminal.project}/server.ts`, `console.log("${NEW_RELEASE}");\n`);
    await terminal.type("Update");
    const logs = await terminal.run("docker compose logs");
    assertEquals(logs.split(NEW_RELEASE).length - 1, 3, `Not all run the new release:\n${logs}`);
  },
}, {
  name: "dead release",
  size: 3,
  async run({ terminal }) {
    const path = `${terminal.project}/server.ts`;
    const working = readFileSync(path, "utf8");
    const dead = working.replace("port: 8080", "port: 8090");
    writeFileSync(path, `${dead}console.log("${DEAD_RELEASE}");\n`);
    await terminal.type("Update");
    const logs = await terminal.run("docker compose logs");
    assertEquals(logs.split(DEAD_RELEASE).length - 1, 1, `The update did not stop at a:\n${logs}`);
    writeFileSync(path, working);
    await terminal.type("Update");
  },
}, {
  name: "down and up",
  size: 3,
  isOutage: true,
  run: ({ terminal }) => terminal.type("Stop and start"),
}, {
  name: "kill",
  size: 3,
  isOutage: true,
  restarts: 1,
  async run({ engine }) {
    // An engine does not restart a container after `docker kill`.
    const victim = (await engine.members())[0]!;
    const { Pid } = (await engine.inspect(victim)).State;
    assert(Pid > 1, `${victim.Names[0]} does not run`);
    process.kill(Pid, "SIGKILL");
    await until("it restarts", async () => (await engine.inspect(victim)).RestartCount > 0);
  },
}, {
  name: "restore",
  size: 3,
  async run(shop) {
    await shop.load.stop();
    await shop.terminal.type("Restore");
    await shop.admitUsers(shop.backedUp);
  },
}, {
  name: "start one service",
  size: 3,
  async run(shop) {
    await shop.load.stop();
    await shop.terminal.run("docker compose down");
    await shop.terminal.type("One service without volumes");
    await shop.admitUsers();
  },
}, {
  name: "scale up",
  size: 6,
  run: ({ terminal }) => terminal.type("Scale up"),
}, {
  name: "scale down",
  size: 3,
  run: ({ terminal }) => terminal.type("Scale down"),
}];
