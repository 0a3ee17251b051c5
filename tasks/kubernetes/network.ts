/**
 * The pod network: a bridge, and a network namespace for each pod.
 *
 * @module
 */
import { outputOf } from "./processes.ts";

/** The address of the bridge, where the API server listens. */
export const API_HOST = "10.88.0.1";
export const API_PORT = 6443;

let podCount = 0;

async function shell(script: string): Promise<void> {
  await outputOf(["sh", "-ec", script]);
}

/** Creates the bridge, and a private `/run` for the names of the namespaces. */
export function createNetwork(): Promise<void> {
  return shell(`
    mount -n -t tmpfs tmpfs /run
    ip netns add first # concurrent calls would each mount /run/netns
    ip link set lo up
    ip link add name pods address 02:00:00:00:00:01 up type bridge
    ip address add ${API_HOST}/16 dev pods`);
}

/** A pod's network namespace, which outlives the restarts of its container. */
export class PodNetwork {
  readonly #id: number = ++podCount;
  readonly name: string = `pod${this.#id}`;
  readonly ip: string = `10.88.${1 + (this.#id >> 8)}.${this.#id & 255}`;

  connect(): Promise<void> {
    return shell(`
      ip netns add ${this.name}
      ip link add name ${this.name} up master pods type veth peer name eth0 netns ${this.name}
      ip -n ${this.name} address add ${this.ip}/16 dev eth0
      ip -n ${this.name} link set lo up
      ip -n ${this.name} link set eth0 up`);
  }

  /** From now on, nothing responds at this address, not even with a reset. */
  disconnect(): Promise<void> {
    return shell(`ip link set ${this.name} down`);
  }

  /** Drops the API server's packets to this pod. */
  blockApiServer(): Promise<void> {
    return shell(`nft 'table ip ${this.name} { chain output {
      type filter hook output priority 0; ip daddr ${this.ip} tcp sport ${API_PORT} drop; }; }'`);
  }

  unblockApiServer(): Promise<void> {
    return shell(`nft delete table ip ${this.name}`);
  }
}
