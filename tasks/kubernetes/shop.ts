/**
 * The example's unchanged manifests in a Kubernetes namespace with three nodes, under load.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync } from "node:fs";
import type { Status } from "../../dashboard/status.ts";
import { readOnlyToken } from "../../transport/secure/keys.ts";
import { rootFolder } from "../runtimes.ts";
import { type EndpointSlice, isReady, type List, slicesPath } from "./api.ts";
import type { ControlPlane } from "./control_plane.ts";
import { Kubelet, type KubeletOptions } from "./kubelet.ts";
import { Load } from "./load.ts";
import type { PodWorker } from "./pod_worker.ts";
import { until } from "./processes.ts";

export const MANIFESTS = ["deployment", "statefulset"] as const;
export type Manifest = typeof MANIFESTS[number];

const REPLICAS = 3;
const SECRET = randomBytes(32).toString("hex");
/** Process 1 exits with this code once SIGTERM has closed its member. A kill gives another. */
const CLOSED_BY_SIGTERM = 143;

/** Options of {@link Shop}. */
export interface ShopOptions extends Pick<KubeletOptions, "namespace" | "runtimes"> {
  readonly plane: ControlPlane;
  readonly manifest: Manifest;
}

/** The subject of a scenario. */
export class Shop implements AsyncDisposable {
  readonly plane: ControlPlane;
  readonly namespace: string;
  readonly manifest: Manifest;
  readonly kubelet: Kubelet;
  readonly load: Load;
  readonly #folder: string;
  #outage: { readonly fromMs: number; readonly untilMs: number } = { fromMs: 0, untilMs: 0 };

  constructor({ plane, namespace, manifest, runtimes }: ShopOptions) {
    this.plane = plane;
    this.namespace = namespace;
    this.manifest = manifest;
    const folder = this.#folder = `${plane.folder}/${namespace}`;
    mkdirSync(folder);
    const log = (line: string): void =>
      appendFileSync(`${folder}/events.log`, `${new Date().toISOString()} ${line}\n`);
    this.kubelet = new Kubelet({ api: plane.api, namespace, runtimes, folder, log });
    this.load = new Load(log);
  }

  /** The pods that are neither deleted nor lost. */
  get running(): PodWorker[] {
    return this.kubelet.workers.filter(({ state }) => state === "running");
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return this.plane.kubectl(`--namespace=${this.namespace}`, ...args);
  }

  /** Follows the manual, and resolves once every counter has a value. */
  async deploy(): Promise<void> {
    const { plane: { api }, namespace, manifest } = this;
    const annotations = { "scheduler.alpha.kubernetes.io/node-selector": `scenario=${namespace}` };
    await api.send("POST", "/api/v1/namespaces", { metadata: { name: namespace, annotations } });
    for (let i = 0; i < REPLICAS; i++) {
      await this.kubelet.addNode();
      if (manifest === "statefulset") await this.#provision(`data-shop-${i}`);
    }
    const secret = `${SECRET}\n`; // as `openssl rand` prints it
    await this.kubectl("create", "secret", "generic", "shop", `--from-literal=secret=${secret}`);
    await this.apply("base", manifest);
    await this.settled();
    await this.load.start(async () => {
      const { items } = await api.get<List<EndpointSlice>>(slicesPath(namespace, "shop"));
      return items.flatMap(({ endpoints, ports }) =>
        (endpoints ?? []).filter(({ conditions }) => conditions.ready)
          .map(({ addresses }) => ({ ip: addresses[0]!, port: ports![0]!.port }))
      );
    });
    await this.load.writesEverywhere();
  }

  async apply(...names: readonly string[]): Promise<void> {
    const files = names.map((name) => `--filename=${rootFolder}examples/deploy/${name}.yaml`);
    await this.kubectl("apply", "--validate=strict", "--warnings-as-errors", ...files);
  }

  /** The running pods, beginning with the cluster's controller, whose loss costs most. */
  async controllerFirst(): Promise<PodWorker[]> {
    const controller = await until(
      "the cluster has a controller",
      async () => (await statusOf(this.running[0]!))?.controller,
    );
    return this.running.sort((a, b) =>
      Number(b.name === controller) - Number(a.name === controller)
    );
  }

  /** Waits until three ready pods each report a healthy cluster of exactly these three. */
  async settled(): Promise<void> {
    await until("three ready pods form a healthy cluster", async () => {
      const { running, kubelet: { pods, workers } } = this;
      const names = namesOf(running);
      const ready = namesOf(pods.filter(isReady).map(({ metadata }) => metadata));
      const isClosing = workers.some(({ state, exits }) =>
        state === "terminating" && !exits.length
      );
      if (running.length !== REPLICAS || ready !== names || isClosing) return false;
      return (await Promise.all(running.map(statusOf))).every((status) =>
        status?.health.status === "healthy" && namesOf(status.members) === names
      );
    });
  }

  /** Takes a majority down. Requests may fail from now until the pods have settled again. */
  async outage(cause: () => Promise<void>): Promise<void> {
    const fromMs = performance.now();
    await cause();
    await this.settled();
    await this.load.routable();
    this.#outage = { fromMs, untilMs: performance.now() };
  }

  /** Asserts what must hold after every scenario. */
  async verify(): Promise<void> {
    await this.settled();
    await this.load.writesEverywhere();
    assertEquals(this.load.violations.slice(0, 5), [], "Writes were lost or repeated");
    const { faulty = [], sound = [] } = Object.groupBy(
      this.kubelet.workers,
      ({ state, image }) => state === "lost" || image === "shop:crashing" ? "faulty" : "sound",
    );
    const { fromMs, untilMs } = this.#outage;
    const unexpected = this.load.failures.filter(({ ip, sentAtMs, failedAtMs }) =>
      (failedAtMs < fromMs || sentAtMs > untilMs) &&
      !faulty.some(({ network }) => network.ip === ip)
    );
    assertEquals(unexpected.slice(0, 5), [], `${unexpected.length} requests to sound pods failed`);
    for (const { name, state, exits } of sound) {
      const expected = state === "running" ? [] : [CLOSED_BY_SIGTERM];
      assertEquals(exits, expected, `${name} crashed or was killed`);
    }
    assert(new Set(this.running.map(({ node }) => node)).size === REPLICAS, "Pods share a node");
  }

  /** The pods and their health, for the report of a failure. */
  async describe(): Promise<string> {
    const health = this.running.map(async (pod) =>
      `${pod.name}: ${JSON.stringify((await statusOf(pod))?.health)}\n`
    );
    const pods = this.kubectl("get", "pods", "--output=wide").catch(String);
    return (await Promise.all([...health, pods])).join("");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.load[Symbol.dispose]();
    await this.kubelet[Symbol.asyncDispose]();
  }

  /** Creates a volume that any node can attach, like a cloud's disk. */
  #provision(claim: string): Promise<void> {
    return this.plane.api.send("POST", "/api/v1/persistentvolumes", {
      metadata: { name: `${this.namespace}-${claim}` },
      spec: {
        claimRef: { namespace: this.namespace, name: claim },
        accessModes: ["ReadWriteOnce"],
        capacity: { storage: "1Ti" },
        hostPath: { path: `${this.#folder}/${claim}` },
      },
    });
  }
}

function namesOf(all: readonly { readonly name: string }[]): string {
  return all.map(({ name }) => name).sort().join();
}

async function statusOf({ network }: PodWorker): Promise<Status | undefined> {
  try {
    const response = await fetch(`http://${network.ip}:8081/cluster/status`, {
      headers: { authorization: `Bearer ${readOnlyToken(SECRET)}` },
      signal: AbortSignal.timeout(5_000),
    });
    const status = await response.json();
    return response.ok ? status : undefined;
  } catch {
    return undefined; // it does not listen yet
  }
}
