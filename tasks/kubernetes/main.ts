/**
 * `deno task kubernetes:check [SCENARIO…] [--manifest deployment|statefulset] [--parallel N]` runs
 * the manifests of `examples/deploy/` under load against a real Kubernetes control plane. A stand-in
 * for the kubelet runs each pod as process 1 of its own namespaces, on Deno, Bun and Node in turn.
 *
 * The scenarios are `rollout`, `crashing-release`, `expired-watch`, `lost-node`, `lost-majority`,
 * `two-pods`, `rotated-token` and `api-restart`; the default is all, four at a time.
 *
 * It needs root on Linux, `ip` and `nft`. It takes `etcd`, `kube-apiserver`,
 * `kube-controller-manager`, `kube-scheduler` and `kubectl` from the folder in `KUBERNETES_BIN`, or
 * from `PATH`. It has a network of its own, and uses no existing cluster. The logs stay in
 * `.runtimes/kubernetes/` if a scenario fails.
 *
 * @module
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { endProgramsAtExit, Program, thisRuntime } from "../../tests/support/program.ts";
import { requireNamespaces, requirePrograms, UNSHARE } from "../prerequisites.ts";
import { allCommands, packages, rootFolder, run } from "../runtimes.ts";
import { choice, help, integerFlag, parseOrExit, usage } from "../usage.ts";
import { IMAGES } from "./container.ts";
import type { DriverConfig } from "./driver.ts";
import { SCENARIOS } from "./scenarios.ts";
import { MANIFESTS } from "./shop.ts";

const ACTION = "check Kubernetes";

help(import.meta.url);
const { values: flags, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: { manifest: { type: "string" }, parallel: { type: "string", default: "4" } },
  }));
const names = positionals.map((name) => choice(ACTION, "SCENARIO", name, Object.keys(SCENARIOS)));
const only = flags.manifest && choice(ACTION, "manifest", flags.manifest, MANIFESTS);
const parallel = integerFlag(ACTION, "parallel", flags.parallel, 1);
const trials = Object.entries(SCENARIOS)
  .filter(([scenario]) => names.length === 0 || names.includes(scenario))
  .flatMap(([scenario, { manifests }]) => manifests.map((manifest) => ({ scenario, manifest })))
  .filter(({ manifest }) => !only || manifest === only);
if (trials.length === 0) usage(`Cannot ${ACTION} as none of these scenarios uses ${only}.yaml`);

const { KUBERNETES_BIN, PATH } = process.env;
if (KUBERNETES_BIN) process.env.PATH = `${resolve(KUBERNETES_BIN)}:${PATH}`;
requireNamespaces(ACTION);
requirePrograms(ACTION, ["ip", "nft"], "install iproute2 and nftables");
requirePrograms(
  ACTION,
  ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"],
  "set KUBERNETES_BIN to their folder. The conda-forge packages are kubernetes-server, " +
    "kubernetes-client and etcd",
);

// No registry is reachable from the namespaces.
const driver = `${rootFolder}tasks/kubernetes/driver.ts`;
await packages();
await run(Deno.execPath(), ["cache", "--quiet", driver, ...Object.values(IMAGES)]);
const runtimes = Object.values(await allCommands());

mkdirSync(`${rootFolder}.runtimes/kubernetes`, { recursive: true });
const folder = mkdtempSync(`${rootFolder}.runtimes/kubernetes/run-`);
const config: DriverConfig = { folder, trials, parallel, runtimes };
endProgramsAtExit();
const { code } = await new Program([
  "unshare",
  ...UNSHARE,
  ...thisRuntime(),
  driver,
  JSON.stringify(config),
], {
  env: { DENO_NO_UPDATE_CHECK: "1", NO_PROXY: "*", no_proxy: "*" },
  onLine: console.log,
  echoErrors: true,
}).ended;
if (code === 0) rmSync(folder, { recursive: true });
else console.log(`The logs are in ${folder}`);
process.exit(code === 0 ? 0 : 1);
