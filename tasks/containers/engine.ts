/**
 * podman behind Docker's API, with all its state in one folder.
 *
 * @module
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { json } from "node:stream/consumers";
import type { Program } from "../../tests/support/program.ts";
import { logged, until } from "../kubernetes/processes.ts";

/**
 * The `builder` has the machine's network, in which it reaches npm's registry. The `runner` has the
 * check's. They share their images.
 */
export type Role = "builder" | "runner";

/** The fields of Docker's container list that the check uses. */
export interface Container {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>>;
  readonly Ports: readonly { readonly PrivatePort: number; readonly PublicPort?: number }[];
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>>;
  };
}

/** The fields of Docker's container details that the check uses. */
export interface Details {
  readonly RestartCount: number;
  readonly State: { readonly Pid: number };
}

/** The socket of an engine's API. */
export function socketOf(folder: string, role: Role): string {
  return `${folder}/${role}/api.sock`;
}

/** One podman service. Disposal kills it. */
export class Engine implements AsyncDisposable {
  /** The command that runs podman on this engine's state. */
  readonly podman: readonly string[];
  readonly #folder: string;
  readonly #socket: string;
  #service: Program | undefined;

  constructor(folder: string, role: Role) {
    const own = this.#folder = `${folder}/${role}`;
    this.#socket = socketOf(folder, role);
    mkdirSync(own);
    // The cleanup after a container's exit looks in the storage, whatever `static_dir` says.
    const stateDir = role === "runner" ? `${folder}/storage/libpod` : `${own}/state`;
    writeFileSync(
      `${own}/containers.conf`,
      `[containers]
default_ulimits = []
log_driver = "k8s-file"
netns = "${role === "builder" ? "host" : "bridge"}"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
runtime = "runc"
static_dir = "${stateDir}"
tmp_dir = "${own}/tmp"
volume_path = "${own}/volumes"
[network]
network_backend = "netavark"
network_config_dir = "${own}/networks"
`,
    );
    writeFileSync(
      `${own}/storage.conf`,
      `[storage]
driver = "overlay"
graphroot = "${folder}/storage"
runroot = "${folder}/run"
`,
    );
    this.podman = [
      "env",
      `CONTAINERS_CONF=${own}/containers.conf`,
      `CONTAINERS_STORAGE_CONF=${own}/storage.conf`,
      "DISABLE_HC_SYSTEMD=true",
      "podman",
    ];
  }

  /** @param wrapper A command that runs the service, such as `unshare`. */
  async start(wrapper: readonly string[] = []): Promise<void> {
    const log = `${this.#folder}/service.log`;
    const command = [...this.podman, "system", "service", "--time=0", `unix://${this.#socket}`];
    const service = this.#service = logged(log, [...wrapper, ...command]);
    await until("podman listens", () => {
      if (!service.running) throw new Error(`Cannot start podman: see ${log}`);
      return existsSync(this.#socket);
    });
  }

  /** The running containers of Compose's services, without those of `compose run`. */
  async members(): Promise<readonly Container[]> {
    const all = await this.#get<Container[]>("/containers/json");
    return all.filter(({ Labels }) => Labels["com.docker.compose.oneoff"] === "False");
  }

  inspect({ Id }: Container): Promise<Details> {
    return this.#get(`/containers/${Id}/json`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#service?.end();
  }

  #get<T>(path: string): Promise<T> {
    return new Promise((resolve, reject) => {
      const options = { socketPath: this.#socket, path, signal: AbortSignal.timeout(60_000) };
      get({ ...options, agent: false }, (response) => {
        json(response).then((body) => {
          if (response.statusCode === 200) resolve(body as T);
          else reject(new Error(`GET ${path} failed: ${JSON.stringify(body)}`));
        }, reject);
      }).on("error", reject);
    });
  }
}
