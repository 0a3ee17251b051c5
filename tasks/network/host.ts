/**
 * Hosts as network namespaces on one bridge. They drop packets on arrival, so senders see no error.
 * Nothing here cleans up, since it all ends with the driver's own namespaces.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { Program, type ProgramOptions, type ServerHost } from "../../tests/support/program.ts";

/** The addresses that hosts can have. */
export const ADDRESSES: readonly string[] = Array.from(
  { length: 24 },
  (_, at) => `10.77.0.${at + 1}`,
);

/** An established TCP connection. */
export interface Flow {
  readonly peerIp: string;
  /** The nftables match for its arriving packets. */
  readonly match: string;
  readonly idleMs: number;
}

/** Parses the output of {@link Host.sockets}, without loopback connections. */
export function parseFlows(sockets: string): Flow[] {
  return sockets.split("\n").flatMap((line) => {
    const [local, peer] = line.matchAll(/(10\.77\.0\.\d+)\]?:(\d+)/g);
    if (!local || !peer) return [];
    const ages = ["snd", "rcv", "ack"].map((what) =>
      Number(line.match(`last${what}:(\\d+)`)?.[1] ?? 0)
    );
    const match = `ip saddr ${peer[1]} tcp sport ${peer[2]} tcp dport ${local[2]}`;
    return { peerIp: peer[1]!, match, idleMs: Math.min(...ages) };
  });
}

function run([file, ...args]: readonly string[], lines: readonly string[] = []): string {
  const input = lines.length > 0 && { input: `${lines.join("\n")}\n` };
  return execFileSync(file!, args, { ...input, encoding: "utf8" });
}

const macOf = (ip: string) => `02:00:00:00:00:${ip.split(".")[3]!.padStart(2, "0")}`;

/** Creates the bridge. @throws {Error} Outside a new network namespace. */
export function createBridge(): void {
  if (run(["ip", "-o", "link", "show", "up"]).trim() !== "") {
    throw new Error(
      "Cannot create hosts as this network namespace is in use: run 'deno task network'",
    );
  }
  run(["ip", "-b", "-"], ["link add net up type bridge"]);
}

/** A host, which drops all packets until it starts a program. */
export class Host {
  readonly ip: string;
  readonly #pid: number;

  private constructor(ip: string, pid: number) {
    this.ip = ip;
    this.#pid = pid;
  }

  /** A packet between two hosts is delayed by the sum of their `delayMs`. */
  static async create(ip: string, delayMs: number, directory: string): Promise<Host> {
    const holder = new Program(["unshare", "-n", "sh", "-c", "echo up; exec cat"]);
    await holder.writes("out", "up");
    const host = new Host(ip, holder.pid);
    run(
      ["ip", "-b", "-"],
      [
        `link add v${holder.pid} up master net type veth peer name eth0 address ${
          macOf(ip)
        } netns ${holder.pid}`,
      ],
    );
    if (delayMs > 0) host.#delay(delayMs, directory);
    host.#setPolicy("drop");
    host.#run("ip -b -", [
      "link set lo up",
      "link set eth0 up",
      `address add ${ip}/27 dev eth0`,
      // A failed ARP lookup would tell the sender that a host is down.
      ...ADDRESSES.map((other) => `neigh add ${other} lladdr ${macOf(other)} dev eth0`),
    ]);
    return host;
  }

  start(command: readonly (string | URL)[], options: ProgramOptions = {}): Program {
    this.#setPolicy("accept");
    return new Program([...this.#enter, ...command], options);
  }

  /** This host as the harnesses of etcd and PostgreSQL take it. */
  forServers(directory: string): ServerHost {
    return { ip: this.ip, directory, start: (command, options) => this.start(command, options) };
  }

  /** Adds nftables rules for arriving packets. */
  filter(rules: readonly string[]): void {
    if (rules.length === 0) return;
    this.#run("nft -f -", rules.map((rule) => `add rule ip faults in iifname eth0 ${rule}`));
  }

  heal(): void {
    this.#run("nft flush chain ip faults in");
  }

  unplug(): void {
    run(["ip", "link", "delete", `v${this.#pid}`]);
  }

  sockets(): string {
    return this.#run("ss -HtnoiO state established");
  }

  get #enter(): readonly string[] {
    return ["nsenter", "-t", `${this.#pid}`, "-n"];
  }

  #run(command: string, lines?: readonly string[]): string {
    return run([...this.#enter, ...command.split(" ")], lines);
  }

  #setPolicy(policy: "accept" | "drop"): void {
    this.#run("nft -f -", [
      `table ip faults { chain in { type filter hook input priority 0; policy ${policy}; }; }`,
    ]);
  }

  /** Routes the link through VDE's wirefilter, since container kernels often lack netem. */
  #delay(delayMs: number, directory: string): void {
    const id = this.#pid;
    const socket = `${directory}/wire${id}`;
    run(
      ["ip", "-b", "-"],
      [
        `link add w${id} up type bridge`,
        `link set v${id} master w${id}`,
        ...[[`near${id}`, `w${id}`], [`far${id}`, "net"]].flatMap(([tap, bridge]) => [
          `tuntap add ${tap} mode tap`,
          `link set ${tap} up txqueuelen 10000 master ${bridge}`,
        ]),
      ],
    );
    run(["sysctl", "-qw", "net.unix.max_dgram_qlen=10000"]);
    execFileSync("vde_switch", ["--daemon", "--hub", "--tap", `near${id}`, "--sock", socket], {
      stdio: "ignore",
    });
    new Program(["wirefilter", "-v", `${socket}:tap://far${id}`, "-d", `${delayMs}`]);
  }
}
