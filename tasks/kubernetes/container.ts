/**
 * One run of a pod's program, as process 1 of its own namespaces, with its probes.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import type { Program } from "../../tests/support/program.ts";
import { rootFolder } from "../runtimes.ts";
import { TEST_ENV } from "../test_runners.ts";
import type { ContainerSpec, Probe } from "./api.ts";
import { API_HOST, API_PORT, type PodNetwork } from "./network.ts";
import { logged } from "./processes.ts";

/** The program of each image. */
export const IMAGES: Readonly<Record<string, string>> = {
  "shop": `${rootFolder}examples/deploy/server.ts`,
  "shop:next": `${rootFolder}examples/deploy/server.ts`,
  "shop:crashing": `${rootFolder}tasks/kubernetes/crashing_server.ts`,
};

const ENTRYPOINT = `
  echo "$HOSTNAME" >/proc/sys/kernel/hostname
  mkdir -p /run/secrets/kubernetes.io/serviceaccount
  mount -n --bind "$0" /run/secrets/kubernetes.io/serviceaccount
  exec "$@"`;

/** Options of {@link Container}. */
export interface ContainerOptions {
  readonly spec: ContainerSpec;
  readonly runtime: readonly string[];
  readonly network: PodNetwork;
  readonly env: Readonly<Record<string, string>>;
  readonly accountDir: string;
  readonly logFile: string;
}

/** Starts at once. A failed startup or liveness probe kills it. */
export class Container {
  readonly program: Program;
  readonly #options: ContainerOptions;
  #isReady = false;

  constructor(options: ContainerOptions) {
    const { spec, runtime, network, env, accountDir, logFile } = this.#options = options;
    this.program = logged(logFile, [
      ...["nsenter", `--net=/run/netns/${network.name}`],
      ...["unshare", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"],
      ...["sh", "-ec", ENTRYPOINT, accountDir, ...runtime, IMAGES[spec.image]!],
    ], {
      detached: true, // unshare forwards no signal, so they go to its process group
      env: {
        ...TEST_ENV,
        KUBERNETES_SERVICE_HOST: API_HOST,
        KUBERNETES_SERVICE_PORT: String(API_PORT),
        ...env,
      },
    });
    void this.#probeLiveness();
  }

  get isReady(): boolean {
    return this.#isReady && this.program.running;
  }

  /** Runs `preStop`, sends SIGTERM, and kills the program at the end of the grace period. */
  async terminate(graceSeconds: number): Promise<void> {
    const sleepSeconds = this.#options.spec.lifecycle?.preStop?.sleep?.seconds ?? 0;
    const timer = setTimeout(() => this.program.signal("SIGTERM"), sleepSeconds * 1_000);
    await this.program.endWithin(graceSeconds * 1_000);
    clearTimeout(timer);
  }

  async #probeLiveness(): Promise<void> {
    const { startupProbe, livenessProbe } = this.#options.spec;
    if ((await this.#results(startupProbe).next()).value) {
      void this.#probeReadiness();
      for await (const isLive of this.#results(livenessProbe)) if (!isLive) break;
    }
    this.program.signal("SIGKILL");
  }

  async #probeReadiness(): Promise<void> {
    const { readinessProbe } = this.#options.spec;
    for await (const isReady of this.#results(readinessProbe)) this.#isReady = isReady;
  }

  /** Yields each success, and each failure from the threshold on, while the program runs. */
  async *#results(probe: Probe): AsyncGenerator<boolean> {
    const { spec, network } = this.#options;
    const { containerPort } = spec.ports.find(({ name }) => name === probe.httpGet.port)!;
    for (let failures = 0; this.program.running; await delay(probe.periodSeconds * 1_000)) {
      const isOk = await fetch(`http://${network.ip}:${containerPort}${probe.httpGet.path}`, {
        headers: { connection: "close" },
        signal: AbortSignal.timeout(probe.timeoutSeconds * 1_000),
      }).then(async (response) => (await response.text(), response.ok)).catch(() => false);
      failures = isOk ? 0 : failures + 1;
      if (isOk || failures >= probe.failureThreshold) yield isOk;
    }
  }
}
