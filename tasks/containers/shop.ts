/**
 * The example's running containers, with their health checks and their users.
 *
 * @module
 */
import { appendFileSync, readFileSync } from "node:fs";
import { assert, assertEquals } from "@std/assert";
import type { Status } from "../../dashboard/status.ts";
import { Program } from "../../tests/support/program.ts";
import { type Endpoint, Load, type Range } from "../kubernetes/load.ts";
import { repeat, until } from "../kubernetes/processes.ts";
import type { Container, Engine } from "./engine.ts";
import { Terminal } from "./terminal.ts";

const MEMORY_LIMIT_BYTES = 256 * 2 ** 20;
const REQUEST_EVERY_MS = 50;
const HEALTH_CHECK_EVERY_MS = 3_000;
const PROBE_TIMEOUT_MS = 2_000;

/** The state that the steps share. */
export class Shop implements Disposable {
  readonly engine: Engine;
  readonly terminal: Terminal;
  /** The users. They send nothing until {@link admitUsers}. */
  load: Load;
  /** The values that the last backup may hold. */
  backedUp: readonly Range[] = [];
  /** The cluster's read-only token, once the first step has printed it. */
  token: string = "";
  readonly #abort: AbortController = new AbortController();
  readonly #log: (line: string) => void;

  constructor(folder: string, engine: Engine) {
    this.engine = engine;
    this.terminal = new Terminal(folder);
    this.#log = (line) =>
      appendFileSync(`${folder}/users.log`, `${new Date().toISOString()} ${line}\n`);
    this.load = new Load(this.#log);
    // podman leaves the schedule of health checks to systemd, which does not run here.
    const schedule = { everyMs: HEALTH_CHECK_EVERY_MS, signal: this.#abort.signal, log: this.#log };
    void repeat(schedule, async () => {
      for (const { Id } of await engine.members()) {
        await new Program([...engine.podman, "healthcheck", "run", Id], { timeoutMs: 30_000 })
          .ended;
      }
    });
  }

  /** Replaces the users with ones that expect these values, or an empty store. */
  async admitUsers(initial: readonly Range[] = []): Promise<void> {
    await this.load.stop();
    this.load = new Load(this.#log, { everyMs: REQUEST_EVERY_MS, initial });
    await this.load.start(() => this.#readyEndpoints());
  }

  /** Checks that `size` confined containers form one healthy cluster with every acknowledged write. */
  async verify(size: number): Promise<void> {
    await until(`${size} containers form a healthy cluster`, async () => {
      const members = await this.engine.members();
      const views = await Promise.all(members.map((one) => this.#statusOf(one)));
      return members.length === size &&
        views.every((view) => view?.members.length === size && view.health.status === "healthy");
    });
    await this.load.writesEverywhere();
    assertEquals(this.load.violations.slice(0, 5), [], "Writes were lost or repeated");
    for (const member of await this.engine.members()) await this.#assertConfined(member);
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
    this.load[Symbol.dispose]();
  }

  async #statusOf(member: Container): Promise<Status | undefined> {
    const body = await read(member, "7946/cluster/status", {
      authorization: `Bearer ${this.token}`,
    });
    return body === undefined ? undefined : JSON.parse(body);
  }

  /** The published ports of the ready members, as a load balancer would find them. */
  async #readyEndpoints(): Promise<readonly Endpoint[]> {
    const found = await Promise.all((await this.engine.members()).map(async (member) => {
      const port = member.Ports.find(({ PrivatePort }) => PrivatePort === 8080)?.PublicPort;
      return port && await read(member, "8080/ready") !== undefined
        ? [{ ip: "127.0.0.1", port }]
        : [];
    }));
    return found.flat();
  }

  /** Reads the kernel's view, since an engine may ignore a setting that it has accepted. */
  async #assertConfined(member: Container): Promise<void> {
    const { Pid } = (await this.engine.inspect(member)).State;
    const proc = (file: string): string => readFileSync(`/proc/${Pid}/${file}`, "utf8");
    const [name] = member.Names;
    assert(/^Uid:\s+[1-9]/m.test(proc("status")), `${name} runs as root`);
    assert(/^\S+ \/ \S+ ro,/m.test(proc("mounts")), `${name} can write to its root`);
    const isV1 = proc("cgroup").includes(":memory:");
    const limit = proc(
      `root/sys/fs/cgroup/${isV1 ? "memory/memory.limit_in_bytes" : "memory.max"}`,
    );
    assertEquals(Number(limit), MEMORY_LIMIT_BYTES, `The memory limit of ${name}`);
  }
}

/** The body of a container's response; `undefined` unless it is a success. */
async function read(
  member: Container,
  portAndPath: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<string | undefined> {
  const ip = Object.values(member.NetworkSettings.Networks)[0]?.IPAddress;
  if (!ip) return undefined;
  try {
    const response = await fetch(`http://${ip}:${portAndPath}`, {
      headers: { ...headers, connection: "close" },
      signal: AbortSignal.timeout(PROBE_TIMEOUT_MS),
    });
    const body = await response.text();
    return response.ok ? body : undefined;
  } catch {
    return undefined;
  }
}
