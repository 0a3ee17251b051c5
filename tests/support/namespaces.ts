/**
 * A network that can be partitioned: a Linux network namespace for each member, and another with
 * two bridges. Needs root and `ip`.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import process from "node:process";

/** Members are identified by their ports. */
export class SplitNetwork implements Disposable {
  readonly #hub: string = `ck-soak-${process.pid}`;
  readonly #namespaces: Set<string> = new Set();

  constructor() {
    this.#add(this.#hub);
    for (const side of ["majority", "minority"]) {
      ip(`-n ${this.#hub} link add name ${side} up type bridge`);
    }
  }

  hostOf(port: number): string {
    return `10.77.${port >> 8}.${port & 255}`;
  }

  /** The prefix that runs a command in a member's namespace. */
  prefixOf(port: number): readonly string[] {
    const name = `${this.#hub}-${port}`;
    if (!this.#namespaces.has(name)) {
      this.#add(name);
      ip(`-n ${this.#hub} link add name m${port} up type veth peer name eth0 netns ${name}`);
      ip(`-n ${name} address add ${this.hostOf(port)}/8 dev eth0`);
      for (const device of ["lo", "eth0"]) ip(`-n ${name} link set ${device} up`);
      this.move([port], "majority");
    }
    return ["ip", "netns", "exec", name];
  }

  /** Packets between the sides are silently dropped. */
  move(ports: readonly number[], side: "majority" | "minority"): void {
    for (const port of ports) ip(`-n ${this.#hub} link set m${port} master ${side}`);
  }

  [Symbol.dispose](): void {
    for (const name of this.#namespaces) ip(`netns delete ${name}`);
  }

  #add(name: string): void {
    ip(`netns add ${name}`);
    this.#namespaces.add(name);
  }
}

function ip(args: string): void {
  execFileSync("ip", args.split(" "));
}
