// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { Program, thisRuntime } from "../../../tests/support/program.ts";
import { Machine, mainFile, serversOf } from "./_harness.ts";

const SLOW = { timeout: 120_000 };
const flags = () => [
  ...process.getuid?.() === 0 ? [] : ["--map-root-user"],
  "--net",
  "--pid",
  "--kill-child",
];
const skip = needs("net", "run", "read", "write", "env", "sys").skip ||
  (spawnSync("unshare", [...flags(), "ip", "link", "set", "lo", "up"]).status !== 0 &&
    "needs Linux, unshare and ip");

/** Runs a program as process 1, with a network of its own. `launch` is the shell code before it. */
function contained({ tmp }, name, launch = "exec") {
  const shell = ["sh", "-c", `ip link set lo up && ${launch} "$@"`, "sh"];
  return new Program(["unshare", ...flags(), ...shell, ...thisRuntime(), mainFile(name)], {
    env: { TMPDIR: tmp },
  });
}

describe("a server in namespaces of its own", { skip }, () => {
  for (const [signal, code] of [["SIGTERM", 143], ["SIGINT", 130]]) {
    it(`exits with ${code} on ${signal} as process 1`, SLOW, async () => {
      await using machine = new Machine();
      await using container = contained(machine, "server");
      await container.writes("out", '"url"');
      const { pid } = container;
      process.kill(parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8")), signal);
      assertEquals((await container.endWithin(60_000)).code, code);
    });
  }

  it("skips the ports that the system reserves", SLOW, async () => {
    await using machine = new Machine();
    await using container = contained(
      machine,
      "server",
      "echo 7950 > /proc/sys/net/ipv4/ip_unprivileged_port_start && " +
        "exec setpriv --bounding-set=-net_bind_service --inh-caps=-net_bind_service",
    );
    const { addr } = await container.waitFor("it listens", () => serversOf(container)[0]);
    assertEquals(addr, "127.0.0.1:7950");
  });

  it("goes on with its copies when the machine's address changes or is lost", SLOW, async () => {
    await using machine = new Machine();
    await using laptop = contained(machine, "laptop");
    assertMatch((await laptop.endWithin(110_000)).output, /^it works$/m);
  });

  it(
    "stays on loopback with a short secret beside copies, and refuses it alone",
    SLOW,
    async () => {
      await using machine = new Machine();
      await using laptop = contained(machine, "short_secret");
      assertMatch((await laptop.endWithin(110_000)).output, /^it works$/m);
    },
  );
});
