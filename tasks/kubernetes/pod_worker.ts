/**
 * The kubelet's work for one pod: its token, environment, restarts, status and termination.
 *
 * @module
 */
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import type { Program } from "../../tests/support/program.ts";
import { type Api, type EnvVar, isReady, type Pod } from "./api.ts";
import { Container } from "./container.ts";
import { PodNetwork } from "./network.ts";

const FIRST_BACKOFF_MS = 10_000;

/** The surroundings of a scenario's pods. */
export interface PodContext {
  readonly api: Api;
  /** Holds logs, tokens and volumes. */
  readonly folder: string;
  readonly log: (line: string) => void;
}

/** Runs a pod. */
export class PodWorker {
  readonly network: PodNetwork = new PodNetwork();
  readonly name: string;
  readonly node: string;
  readonly image: string;
  readonly logFile: string;
  /** The exit code or fatal signal of each container that has ended. */
  readonly exits: Program["code"][] = [];
  state: "running" | "terminating" | "lost" = "running";
  /** When the pod was first reported as ready. */
  readyAtMs: number | undefined;
  token = "";
  readonly #pod: Pod;
  readonly #runtime: readonly string[];
  readonly #context: PodContext;
  readonly #namespacePath: string;
  readonly #accountDir: string;
  readonly #connected: Promise<void> = this.network.connect();
  #container: Container | undefined;
  #restartAtMs = 0;

  constructor(pod: Pod, runtime: readonly string[], context: PodContext) {
    this.#pod = pod;
    this.#runtime = runtime;
    this.#context = context;
    this.name = pod.metadata.name;
    this.node = pod.spec.nodeName!;
    this.image = pod.spec.containers[0].image;
    this.#namespacePath = `/api/v1/namespaces/${pod.metadata.namespace}`;
    this.#accountDir = `${context.folder}/${this.name}-${this.network.ip}`;
    this.logFile = `${this.#accountDir}.log`;
    mkdirSync(this.#accountDir);
    writeFileSync(`${this.#accountDir}/ca.crt`, context.api.ca);
    writeFileSync(`${this.#accountDir}/namespace`, pod.metadata.namespace);
  }

  /** Takes one step towards what the API server lists. */
  async sync(pod: Pod): Promise<void> {
    const { api, log } = this.#context;
    const { uid, deletionGracePeriodSeconds } = pod.metadata;
    const path = `${this.#namespacePath}/pods/${this.name}`;
    await this.#connected;
    if (deletionGracePeriodSeconds !== undefined && this.state === "running") {
      log(`${this.name} is terminating`);
      this.state = "terminating";
      void this.#container?.terminate(deletionGracePeriodSeconds);
    }
    if (this.#container === undefined && this.state === "terminating") {
      await this.network.disconnect();
      return await api.send("DELETE", path, { gracePeriodSeconds: 0, preconditions: { uid } });
    }
    if (this.#container === undefined && performance.now() >= this.#restartAtMs) {
      await this.#start();
    }

    const ready = this.#container?.isReady ?? false;
    if (pod.status.podIP !== undefined && ready === isReady(pod)) return;
    log(`${this.name} is ${ready ? "ready" : "not ready"}`);
    if (ready) this.readyAtMs ??= performance.now();
    const conditions = [
      { type: "Ready", status: ready ? "True" : "False", lastTransitionTime: new Date() },
    ];
    await api.send("PATCH", `${path}/status`, {
      metadata: { uid },
      status: { phase: "Running", podIP: this.network.ip, conditions },
    });
  }

  /** Requests a token that is bound to the pod, and replaces the file atomically. */
  async rotateToken(): Promise<void> {
    const { metadata: { name, uid }, spec: { serviceAccountName } } = this.#pod;
    const { status } = await this.#context.api.send<{ status: { token: string } }>(
      "POST",
      `${this.#namespacePath}/serviceaccounts/${serviceAccountName}/token`,
      { spec: { boundObjectRef: { apiVersion: "v1", kind: "Pod", name, uid } } },
    );
    this.token = status.token;
    writeFileSync(`${this.#accountDir}/next`, this.token);
    renameSync(`${this.#accountDir}/next`, `${this.#accountDir}/token`);
  }

  /** Ends the pod as a power failure does: its peers see no connection close. */
  async powerOff(): Promise<void> {
    this.state = "lost";
    await this.#connected;
    await this.network.disconnect();
    await this.#container?.program.end();
  }

  async #start(): Promise<void> {
    const { name, node, image, network, logFile } = this;
    const [spec] = this.#pod.spec.containers;
    const env: Record<string, string> = { HOSTNAME: name };
    for (const variable of spec.env) env[variable.name] = await this.#resolve(variable);
    await this.rotateToken();
    if (this.state === "lost") return;
    const [runtime, accountDir] = [this.#runtime, this.#accountDir];
    this.#context.log(`${name} starts ${image} on ${node} at ${network.ip} with ${runtime[0]}`);
    this.#container = new Container({ spec, runtime, network, env, accountDir, logFile });
    void this.#container.program.ended.then(({ code }) => {
      this.#context.log(`${name} exited with ${code}`);
      // As in CrashLoopBackOff, only the first restart is immediate.
      const restarts = this.exits.push(code) - 1;
      this.#restartAtMs = performance.now() + (restarts && FIRST_BACKOFF_MS * 2 ** (restarts - 1));
      this.#container = undefined;
    });
  }

  async #resolve({ name, value, valueFrom }: EnvVar): Promise<string> {
    const { fieldRef, secretKeyRef } = valueFrom ?? {};
    if (value !== undefined) return this.#onHost(value);
    if (fieldRef?.fieldPath === "metadata.name") return this.name;
    if (fieldRef?.fieldPath === "status.podIP") return this.network.ip;
    if (secretKeyRef === undefined) throw new Error(`The stand-in cannot resolve ${name}`);
    const { data } = await this.#context.api.get<{ data: Record<string, string> }>(
      `${this.#namespacePath}/secrets/${secretKeyRef.name}`,
    );
    return atob(data[secretKeyRef.key]!);
  }

  /** Pods share the host's file system, so a path moves to the folder of its claim or of the pod. */
  #onHost(value: string): string {
    if (!value.startsWith("/")) return value;
    const { containers: [{ volumeMounts }], volumes } = this.#pod.spec;
    const mount = volumeMounts.find(({ mountPath }) => `${value}/`.startsWith(`${mountPath}/`));
    const claim = volumes.find(({ name }) => name === mount?.name)?.persistentVolumeClaim;
    return `${this.#context.folder}/${claim?.claimName ?? this.#pod.metadata.uid}${value}`;
  }
}
