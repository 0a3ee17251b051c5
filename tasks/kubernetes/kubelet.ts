/**
 * A stand-in for the kubelets of one scenario's nodes. It sends their heartbeats, and runs the pods
 * that the scheduler assigns to them.
 *
 * @module
 */
import type { List, Pod } from "./api.ts";
import { type PodContext, PodWorker } from "./pod_worker.ts";
import { repeat } from "./processes.ts";

/** Options of {@link Kubelet}. */
export interface KubeletOptions extends PodContext {
  readonly namespace: string;
  /** New pods take these in turn. */
  readonly runtimes: readonly (readonly string[])[];
}

/** Its nodes have the label `scenario=NAMESPACE`. */
export class Kubelet implements AsyncDisposable {
  /** The pods that the API server listed last. */
  pods: readonly Pod[] = [];
  readonly #options: KubeletOptions;
  readonly #workers: Map<string, PodWorker> = new Map();
  readonly #liveNodes: Set<string> = new Set();
  readonly #abort: AbortController = new AbortController();
  #nodeCount = 0;

  constructor(options: KubeletOptions) {
    this.#options = options;
    const loop = { signal: this.#abort.signal, log: options.log };
    void repeat({ ...loop, everyMs: 1_000 }, () => this.#sync());
    void repeat({ ...loop, everyMs: 10_000 }, async () => {
      for (const node of this.#liveNodes) await this.#heartbeat(node);
    });
  }

  /** All pods that have run, oldest first. */
  get workers(): PodWorker[] {
    return [...this.#workers.values()];
  }

  async addNode(): Promise<void> {
    const { api, namespace } = this.#options;
    const name = `${namespace}-${++this.#nodeCount}`;
    await api.send("POST", "/api/v1/nodes", {
      metadata: { name, labels: { "kubernetes.io/hostname": name, scenario: namespace } },
      status: { capacity: { cpu: "4", memory: "16Gi", pods: "110" } },
    });
    await this.#heartbeat(name);
    this.#liveNodes.add(name);
  }

  /** Ends a node's pods and heartbeats. The control plane has to notice that by itself. */
  async loseNode(name: string): Promise<void> {
    this.#options.log(`node ${name} is lost`);
    this.#liveNodes.delete(name);
    await Promise.all(
      this.workers.filter(({ node }) => node === name).map((one) => one.powerOff()),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { api, namespace, log } = this.#options;
    this.#abort.abort();
    await Promise.all([...this.#liveNodes].map((node) => this.loseNode(node)));
    // With many unreachable nodes, Kubernetes would stop the evictions of other scenarios.
    await api.send("DELETE", `/api/v1/nodes?labelSelector=scenario=${namespace}`).catch(log);
  }

  #heartbeat(node: string): Promise<void> {
    return this.#options.api.send("PATCH", `/api/v1/nodes/${node}/status`, {
      status: { conditions: [{ type: "Ready", status: "True", lastHeartbeatTime: new Date() }] },
    });
  }

  async #sync(): Promise<void> {
    const { api, namespace, runtimes, log } = this.#options;
    this.pods = (await api.get<List<Pod>>(`/api/v1/namespaces/${namespace}/pods`)).items;
    const assigned = this.pods.filter(({ spec }) => this.#liveNodes.has(spec.nodeName ?? ""));
    await Promise.all(assigned.map((pod) => {
      const worker = this.#workers.get(pod.metadata.uid) ??
        new PodWorker(pod, runtimes[this.#workers.size % runtimes.length]!, this.#options);
      this.#workers.set(pod.metadata.uid, worker);
      return worker.sync(pod).catch(log);
    }));
  }
}
