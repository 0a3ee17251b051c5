// @ts-nocheck: test code
/** Fake processes and a minimal network, for tests of watchers and network faults. */
import { sharder } from "../shard/sharder.ts";
import { ring } from "../shard/ring.ts";
import type { Peer } from "../shard/peer.ts";
import { Network } from "./network/network.ts";
import type { Facts, Packet, ProcessInfo } from "./observation.ts";
import { Simulation } from "./simulation.ts";
import type { NetworkFault } from "./network/conditions.ts";

/** Mutable process state that no real process backs. */
export type FakeProcess = { -readonly [Key in keyof ProcessInfo]: ProcessInfo[Key] };

/** Creates the state of a running process that knows no peers. */
export function fakeProcess(fields: Partial<ProcessInfo> & { readonly name: string }): FakeProcess {
  const { slot = 0, name } = fields;
  const peers: readonly Peer[] = Object.freeze([
    { name, addr: `10.0.0.${slot}:80`, self: true, state: "viewer" as const },
  ]);
  return {
    slot,
    id: slot,
    address: `10.0.0.${slot}:80`,
    clusterName: "sim",
    generation: 1000,
    phase: "running",
    paused: false,
    startedAt: 0,
    localMs: 0,
    endedAt: Infinity,
    peers,
    state: "viewer",
    sharder: sharder(ring({ tokens: 4 }), peers),
    stats: {
      lamportTime: 0,
      healthScore: 0,
      queuedBroadcasts: 0,
      alive: 1,
      suspect: 0,
      dead: 0,
      left: 0,
    },
    observed: peers,
    pendingOperations: 0,
    ...fields,
  };
}

/** Creates the simulation state that watchers read. */
export function fakeFacts(
  processes: readonly ProcessInfo[],
  fields: { readonly now?: number; readonly excusedAt?: number } = {},
): Facts {
  return {
    now: fields.now ?? 1e12,
    processes,
    processesNamed: (name) => processes.filter((proc) => proc.name === name),
    excusedAt: () => fields.excusedAt ?? -Infinity,
    processFaultAt: () => fields.excusedAt ?? -Infinity,
  };
}

/** Connects slot 0 at address `a` to slot 1 at `b`, and records the packets that `b` receives. */
export function link(seed: number, fault?: NetworkFault): {
  readonly simulation: Simulation;
  readonly network: Network;
  readonly got: { readonly at: number; readonly packet: Packet }[];
  readonly send: (byte: number, length?: number) => void;
} {
  const simulation = new Simulation(seed);
  const network = new Network({
    simulation,
    latencyUs: [1000, 2000],
    checksummed: ([first]) => first === 12,
  });
  const got: { readonly at: number; readonly packet: Packet }[] = [];
  const [a, b] = ["a", "b"].map((name, slot) => ({
    ...fakeProcess({ name, slot, address: name }),
    packet: (packet: Packet) => void got.push({ at: simulation.now, packet }),
  }));
  network.listen(a!);
  network.listen(b!);
  if (fault !== undefined) network.conditions.begin(fault);
  const send = (byte: number, length = 20) =>
    network.send(a!, "b", new Uint8Array(length).fill(byte));
  return { simulation, network, got, send };
}
