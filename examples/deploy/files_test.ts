// @ts-nocheck: test code
// `deno task containers:check` runs these files. This test needs no container engine.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { assert, assertEquals, assertMatch } from "@std/assert";
import { parse } from "yaml";
import { resolveOptions } from "../../cluster/options.ts";
import { pageBlocks, scriptOf, TYPED, UNTYPED } from "../../tasks/containers/page.ts";
import { needs } from "../../tests/_needs.ts";

const path = (name) => fileURLToPath(new URL(name, import.meta.url));
const text = (name) => readFileSync(path(name), "utf8");
const compose = (name) => parse(text(name), { merge: true });
const COMPOSE_FILES = ["compose.yaml", "compose.scaled.yaml"];
const DOCKERFILES = ["Dockerfile.deno", "Dockerfile.bun"];
const PAGE = "../../docs/operating/containers.md";

describe("the files of examples/deploy", needs("read", "env"), () => {
  it("mount a declared volume under each member's directory", () => {
    const { services, volumes } = compose("compose.yaml");
    const sources = ["a", "b", "c"].map((name) => {
      const [source, target] = services[name].volumes[0].split(":");
      assert(source.length > 1, `Compose reads ${source}: as a Windows drive`);
      assert(services[name].environment.CK_DIR.startsWith(`${target}/`));
      return source;
    });
    assertEquals(sources, Object.keys(volumes));
  });

  it("seed each Compose project with its own members", () => {
    for (const file of COMPOSE_FILES) {
      const members = Object.entries(compose(file).services).filter(([, one]) => !one.profiles);
      const seeds = members.map(([name]) => `${name}:7946`).join();
      for (const [, { environment }] of members) assertEquals(environment.CK_SEEDS, seeds);
    }
  });

  it("allow a member more time to stop than drainTimeoutMs", () => {
    const { drainTimeoutMs } = resolveOptions({ advertiseAddr: ":7946" });
    const periods = [
      ...COMPOSE_FILES.flatMap((file) => Object.values(compose(file).services))
        .filter(({ profiles }) => !profiles).map((one) => one.stop_grace_period),
      /^TimeoutStopSec=(\d+)$/m.exec(text("shop.service"))[1],
      /--stop-timeout (\d+)/.exec(text(PAGE))[1],
    ];
    for (const period of periods) assert(parseInt(period) * 1_000 > drainTimeoutMs, period);
  });

  it("set only variables that the library reads", () => {
    const known = text("../../kit/environment.ts");
    const files = [...COMPOSE_FILES, "deployment.yaml", "statefulset.yaml", "shop.service", PAGE];
    for (const file of files) {
      for (const name of text(file).match(/\bCK_\w+/g)) {
        assert(known.includes(`"${name}"`), `${file} has ${name}`);
      }
    }
  });

  it("take the base image as an argument, and run the server as a user other than root", () => {
    for (const file of DOCKERFILES) {
      assertMatch(text(file), /^ARG BASE_IMAGE=\S+\nFROM \$\{BASE_IMAGE\}$/m);
      assertMatch(text(file), /^USER [1-9]\d*:\d+$/m);
      assertEquals(JSON.parse(/^CMD (.*)$/m.exec(text(file))[1]).at(-1), "server.ts");
    }
  });

  it("check the readiness on the users' port", () => {
    for (const file of DOCKERFILES) assertMatch(text(file), /HEALTHCHECK.*\n.*:8080\/ready'/);
    for (const file of ["deployment.yaml", "statefulset.yaml"]) {
      const [{ readinessProbe }] = parse(text(file)).spec.template.spec.containers;
      assertEquals(readinessProbe.httpGet.port, "http");
    }
  });

  it("choose whether each member has persistence", () => {
    const environments = [
      ...COMPOSE_FILES.flatMap((file) => Object.values(compose(file).services))
        .map(({ environment }) => environment),
      ...["deployment.yaml", "statefulset.yaml"].map((file) => {
        const [{ env }] = parse(text(file)).spec.template.spec.containers;
        return Object.fromEntries(env.map(({ name, value }) => [name, value]));
      }),
    ];
    for (const { CK_DIR } of environments) assertMatch(CK_DIR, /^(false$|\/data\/)/);
  });

  it("start the server with one command in the unit and in Deno's image", () => {
    const command = JSON.parse(/^CMD (.*)$/m.exec(text("Dockerfile.deno"))[1]).join(" ");
    assert(text("shop.service").includes(`\nExecStart=/usr/bin/env ${command}\n`));
  });

  it("are the ones that the page copies", () => {
    const names = /examples\/deploy\/\{(.*)\}/.exec(scriptOf("Create the project"))[1].split(",");
    assertEquals(names, ["server.ts", "Dockerfile.*", ".dockerignore", "compose*.yaml"]);
    for (const name of names) assert(name.includes("*") || existsSync(path(name)), name);
  });

  it("have no commands on the page that the check does not know", () => {
    const headings = pageBlocks().map(({ heading }) => heading);
    assertEquals(headings.filter((heading) => !UNTYPED.includes(heading)), TYPED);
    assertEquals(headings.filter((heading) => !TYPED.includes(heading)), UNTYPED);
  });
});

const skip = needs("linux", "read", "run", "env").skip ||
  (!process.env.CI && spawnSync("systemd-analyze", ["--version"]).status !== 0 &&
    "needs systemd-analyze");

describe("shop.service", { skip }, () => {
  it("passes systemd-analyze verify without a warning", () => {
    const { status, stderr, error } = spawnSync(
      "systemd-analyze",
      ["verify", path("shop.service")],
      { encoding: "utf8" },
    );
    assertEquals(status, 0, `${error ?? stderr}`);
    // It exits with 0 after it has ignored a line, and also reports on the machine's own units.
    assertEquals(stderr.split("\n").filter((line) => line.includes("shop.service")), []);
  });
});
