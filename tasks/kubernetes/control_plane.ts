/**
 * The real etcd, API server, controller manager and scheduler.
 *
 * @module
 */
import { assert } from "@std/assert";
import { generateKeyPairSync } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import type { Program } from "../../tests/support/program.ts";
import { Api, API_URL } from "./api.ts";
import { API_HOST, API_PORT } from "./network.ts";
import { logged, outputOf, until } from "./processes.ts";

const CONTROLLERS: readonly string[] = [
  "deployment",
  "replicaset",
  "statefulset",
  "endpointslice",
  "disruption",
  "persistentvolume-binder",
  "nodelifecycle",
  "taint-eviction-controller",
];

/** A pod's request for EndpointSlices, from the audit log. */
export interface AuditEvent {
  readonly verb: "list" | "watch";
  readonly requestURI: string;
  readonly requestReceivedTimestamp: string;
  readonly user: { readonly extra?: Readonly<Record<string, readonly string[]>> };
  readonly responseStatus?: { readonly code: number };
}

/** Its processes end with the check's namespaces. */
export class ControlPlane {
  readonly folder: string;
  /** An administrator's client, once {@link start} has resolved. */
  api!: Api;
  readonly #token: string = crypto.randomUUID();
  #apiServer: Program | undefined;

  constructor(folder: string) {
    this.folder = folder;
  }

  async start(): Promise<void> {
    this.#writeConfiguration();
    this.#spawn("etcd", ["--data-dir=/run/etcd"]);
    await this.startApiServer();
    const common = ["--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0"];
    this.#spawn("kube-scheduler", common);
    this.#spawn("kube-controller-manager", [...common, `--controllers=${CONTROLLERS.join()}`]);
  }

  async startApiServer(): Promise<void> {
    const server = this.#apiServer = this.#spawn("kube-apiserver", [
      "--etcd-servers=http://127.0.0.1:2379",
      `--advertise-address=${API_HOST}`,
      `--bind-address=${API_HOST}`,
      `--secure-port=${API_PORT}`,
      "--cert-dir=.",
      "--authorization-mode=RBAC",
      "--token-auth-file=tokens.csv",
      `--service-account-issuer=${API_URL}`,
      "--service-account-key-file=accounts.key",
      "--service-account-signing-key-file=accounts.key",
      "--service-cluster-ip-range=10.89.0.0/16",
      "--endpoint-reconciler-type=none",
      "--enable-admission-plugins=PodNodeSelector", // gives each scenario its own nodes
      "--default-unreachable-toleration-seconds=10", // instead of five minutes
      "--audit-policy-file=audit.json",
      "--audit-log-path=audit.log",
    ]);
    await until("the API server is ready", async () => {
      assert(server.running, "The API server has exited: see kube-apiserver.log");
      try {
        this.api = new Api(readFileSync(`${this.folder}/apiserver.crt`, "utf8"), this.#token);
        return (await this.api.request("GET", "/readyz")).status === 200;
      } catch {
        return false; // it has no certificate or no port yet
      }
    });
  }

  async killApiServer(): Promise<void> {
    await this.#apiServer?.end();
  }

  kubectl(...args: readonly string[]): Promise<string> {
    const own = [`--kubeconfig=${this.folder}/kubeconfig`, `--cache-dir=${this.folder}/cache`];
    return outputOf(["kubectl", ...own, ...args]);
  }

  /** The requests from an address that the API server has accepted since a wall-clock time. */
  requestsFrom(ip: string, sinceMs: number): AuditEvent[] {
    return readFileSync(`${this.folder}/audit.log`, "utf8").split("\n").slice(0, -1)
      .filter((line) => line.includes(`"sourceIPs":["${ip}"]`))
      .map((line): AuditEvent => JSON.parse(line))
      .filter(({ requestReceivedTimestamp, responseStatus }) =>
        Date.parse(requestReceivedTimestamp) >= sinceMs && responseStatus?.code === 200
      );
  }

  #spawn(name: string, flags: readonly string[]): Program {
    return logged(`${name}.log`, [name, ...flags], { cwd: this.folder });
  }

  #writeConfiguration(): void {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const name = "check";
    const files = {
      "accounts.key": privateKey.export({ type: "sec1", format: "pem" }),
      "tokens.csv": `${this.#token},admin,admin,system:masters\n`,
      "audit.json": JSON.stringify({
        apiVersion: "audit.k8s.io/v1",
        kind: "Policy",
        omitStages: ["RequestReceived"],
        rules: [{ level: "Metadata", userGroups: ["system:serviceaccounts"] }],
      }),
      kubeconfig: JSON.stringify({
        apiVersion: "v1",
        kind: "Config",
        clusters: [{
          name,
          cluster: { server: API_URL, "certificate-authority": "apiserver.crt" },
        }],
        users: [{ name, user: { token: this.#token } }],
        contexts: [{ name, context: { cluster: name, user: name } }],
        "current-context": name,
      }),
    };
    for (const [file, text] of Object.entries(files)) writeFileSync(`${this.folder}/${file}`, text);
  }
}
