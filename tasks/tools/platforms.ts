/**
 * Checks of what the tests cannot see, since they run the sources on recent runtimes.
 *
 * @module
 */
import { assertEquals, assertMatch } from "@std/assert";
import process from "node:process";
import { OLDEST_RUNTIMES } from "../../kit/runtime_version.ts";
import type { Program } from "../../tests/support/program.ts";
import { type RuntimePackage, runtimePackages } from "../runtime_packages.ts";
import { rootFolder, runtime, type RuntimeName, RUNTIMES } from "../runtimes.ts";
import type { Project } from "./project.ts";
import { checkFeatures, checkRefusals } from "./features.ts";

/** The package of each oldest runtime for this machine. */
export const OLDEST_PACKAGES: readonly (RuntimePackage & { readonly specifier: string })[] = Object
  .entries(OLDEST_RUNTIMES).flatMap(([title, version]) =>
    runtimePackages(title.toLowerCase() as RuntimeName, process).slice(0, 1)
      .map((one) => ({ ...one, specifier: `${one.name}@${version}` }))
  );

/** On this version of Deno, `node:tls` reports a client without a certificate as authorized. */
const OLD_DENO = "2.8.0";
/** Its package, under an alias. */
export const OLD_DENO_PACKAGE: string = `old-deno@npm:${OLDEST_PACKAGES[0]?.name}@${OLD_DENO}`;

function commandOf({ folder }: Project, { name, executable }: RuntimePackage): readonly string[] {
  const path = `${folder}/node_modules/${name}/${executable}`;
  return executable.startsWith("deno") ? [path, "run", "-A"] : [path];
}

/** The features that `oldest` tries on Deno work on the oldest Bun and Node. An older Deno refuses each. */
export async function oldRuntimes(project: Project): Promise<void> {
  const [deno, ...others] = OLDEST_PACKAGES;
  await checkFeatures(project, others.map((one) => commandOf(project, one)));
  await checkRefusals(
    project,
    commandOf(project, { ...deno!, name: "old-deno" }),
    `needs Deno ${OLDEST_RUNTIMES.Deno} or later: current version is ${OLD_DENO}`,
  );
}

/** On each oldest runtime, members start, hand off on a signal, and replace a killed leader. Deno also tries TLS, etcd, Kubernetes and PostgreSQL. */
export async function oldest(project: Project): Promise<void> {
  assertEquals(OLDEST_PACKAGES.length, RUNTIMES.length);
  project.copyTestdata("oldest.mjs");
  for (const one of OLDEST_PACKAGES) {
    await survivesAndHandsOff(project, [...commandOf(project, one), "oldest.mjs"]);
  }
  await checkFeatures(project, [commandOf(project, OLDEST_PACKAGES[0]!)]);
}

async function survivesAndHandsOff(project: Project, command: readonly string[]): Promise<void> {
  const addrOf = (member: Program): Promise<string> =>
    member.waitFor("it is ready", () => /ready at (.*)\n/.exec(member.out)?.[1]);
  let count = 0;
  const increment = (member: Program): Promise<void> => {
    member.signal("SIGUSR2");
    return member.writes("out", `count ${++count}\n`);
  };
  const a = project.start(command);
  const b = project.start(command, { CK_SEEDS: await addrOf(a) });
  const env = { CK_SEEDS: await addrOf(b) };
  await increment(a);
  await a.end("SIGTERM");
  assertEquals(a.code, "SIGTERM", a.output);
  await increment(b);

  const [c, d] = [project.start(command, env), project.start(command, env)];
  for (const member of [c, d]) await member.writes("out", "3 voters and 3 replicas");
  await b.end("SIGKILL");
  await increment(c);
  await increment(d);
  await Promise.all([c.end(), d.end()]);
}

const ECHO = `
async function main() {
  const pem = (name) => readFileSync(process.env.PEMS + name + ".pem", "utf8");
  const tls = process.argv.includes("tls") && { cert: pem("node-old-cert"), key: pem("node-old-key") };
  const onMessage = ({ data }, socket) => socket.send(data);
  const { fetch } = new Hono().get("/", upgradeWebSocket(() => ({ onMessage })));
  const { addr } = await listen({ fetch, ...tls && { tls } });
  const socket = new WebSocket((tls ? "wss://" : "ws://") + addr);
  socket.onopen = () => socket.send("hello");
  socket.onmessage = socket.onerror = ({ data }) => (console.log(data), process.exit());
}
main();`;

/** Hono's WebSockets work behind `listen()`, whichever copy of the helper the application loads. */
export async function websockets(project: Project): Promise<void> {
  const imports = Object.entries({
    readFileSync: "node:fs",
    listen: "@ck/cluster",
    upgradeWebSocket: "@hono/node-server",
    Hono: "hono",
  });
  project.write(
    "app.mjs",
    imports.map(([name, from]) => `import { ${name} } from "${from}";`).join("") + ECHO,
  );
  project.write(
    "app.cjs",
    imports.map(([name, from]) => `const { ${name} } = require("${from}");`).join("") + ECHO,
  );
  const PEMS = `${rootFolder}tests/testdata/tls/`;
  const env = { PEMS, NODE_EXTRA_CA_CERTS: `${PEMS}ca-old-cert.pem` };
  const bun = await runtime("bun");
  for (
    const command of [
      ["node", "app.mjs"],
      ["node", "app.cjs", "tls"],
      ["node", "app.cjs"],
      [bun, "app.mjs", "tls"],
      [bun, "app.cjs", "tls"],
    ]
  ) assertMatch(await project.run(command, 0, env), /^hello$/m, command.join(" "));
}
