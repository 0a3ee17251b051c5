import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { SimClient } from "./client.ts";

const MAX_FAULT_MS = 6_000;

/** Clients take part in the even seeds of the scenarios that are not about them. */
export function hasClients({ streams }: ClusterWorld): boolean {
  return streams.seed % 2 === 0;
}

/** Starts clients, and injects their faults. */
export class Clients implements Workload {
  readonly world: ClusterWorld;
  readonly #cuts = new Set<readonly [from: string, to: string]>();
  /** The fault that follows the next write from each address. */
  readonly #armed = new Map<string, () => void>();
  #count = 0;

  constructor(world: ClusterWorld) {
    this.world = world;
    const { network, time } = world, { reaches } = network;
    // Unlike the world's cuts, these excuse no member from the checks of progress.
    network.reaches = (from, to) =>
      reaches(from, to) &&
      (this.#cuts.size === 0 ||
        !this.#cuts.values().some((cut) => cut[0] === from && cut[1] === to));
    network.onWrite = ({ from }) => {
      const fault = this.#armed.get(from);
      if (fault === undefined) return;
      this.#armed.delete(from);
      time.at(time.nowMs + 4 * world.random() * network.latencyMs(), fault);
    };
  }

  endFaults(): void {
    this.#armed.clear();
    this.#cuts.clear();
    this.world.network.changed();
  }

  start(timeoutMs: number = 10_000): SimClient {
    return new SimClient(this.world, ++this.#count, timeoutMs);
  }

  /** Starts a client that has faults of its own, some of which outlast its timeout. */
  startFaulty(): SimClient {
    const { world } = this;
    const client = this.start(world.chance(0.5) ? 1_500 : 10_000);
    const repeat = () =>
      world.after(world.int(4_000), () => {
        this.injectFault(client);
        repeat();
      });
    client.run(repeat);
    return client;
  }

  /** Injects a random fault while the client's next request is in flight. */
  injectFault(client: SimClient): void {
    const { world } = this, { name, addr } = client;
    this.#armed.set(addr, () => {
      const [draw, ms] = [world.random(), Math.floor(world.random() ** 2 * MAX_FAULT_MS)];
      if (draw < 0.25) {
        world.report(`blocks ${name} for ${ms}`);
        client.pause(ms, world.chance(0.5));
      } else if (draw < 0.5) {
        this.unplug(
          client,
          ms,
          world.chance(0.5),
          world.chance(0.5) ? world.slots : client.members,
        );
      } else if (draw < 0.75) {
        world.report(`delays the requests of ${name} for ${ms}, while it moves to another member`);
        for (const member of client.members) this.#cut([addr, member.addr], ms);
        world.time.at(world.time.nowMs + world.int(100), () => client.disconnect());
      } else {
        world.report(`disconnects ${name}`);
        client.disconnect();
      }
    });
  }

  /** Blocks one direction between a client and some members. */
  unplug(
    { name, addr }: SimClient,
    ms: number,
    isInbound: boolean,
    members: readonly Slot[],
  ): void {
    this.world.report(`unplugs the ${isInbound ? "responses" : "requests"} of ${name} for ${ms}`);
    for (const one of members) this.#cut(isInbound ? [one.addr, addr] : [addr, one.addr], ms);
  }

  #cut(cut: readonly [from: string, to: string], ms: number): void {
    const { time, network } = this.world;
    this.#cuts.add(cut);
    time.at(time.nowMs + ms, () => this.#cuts.delete(cut) && network.changed());
  }
}
