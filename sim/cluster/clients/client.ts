import type { ClusterClient } from "../../../cluster/client/client.ts";
import type { ClientCaller } from "../../../cluster/client/data/caller.ts";
import {
  clientInternalsOf,
  mayReconnect,
} from "../../../cluster/member/handles/client_internals.ts";
import type { Topology } from "../../../cluster/client/topology.ts";
import { SimProcess } from "../../../cluster/coordination/memory/process.ts";
import { SILENT } from "../../../kit/logger.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { type Process, runtimeOf, sleep } from "../process.ts";
import type { ClusterWorld } from "../world.ts";
import { virtualClient } from "./virtual_client.ts";

/** Each dial of this address reaches a random member, however healthy that is. */
const BALANCER = "10.0.3.1:1";
const VIEW_INTERVAL_MS = 500;

/** A process with the production client. It knows either the members' addresses or only a load balancer's. */
export class SimClient {
  readonly name: string;
  readonly addr: string;
  readonly sim: SimProcess;
  readonly random: Prng;
  readonly defer: (act: () => void) => void;
  /** It resolves once a member has served the client. */
  readonly connected: Promise<ClusterClient>;
  pausedUntilMs: number = 0;
  readonly #world: ClusterWorld;
  #caller: ClientCaller | undefined;

  constructor(world: ClusterWorld, number: number, timeoutMs: number) {
    this.#world = world;
    this.name = `client${number}`;
    this.addr = `10.0.2.${number}:1`;
    this.random = world.streams.named(this.name);
    this.sim = new SimProcess(world.time, 1 - this.random() * 0.09);
    this.defer = (act) => world.time.defer(() => this.sim.run(act));
    this.connected = this.#connect(timeoutMs);
  }

  /** The members to which it has a connection. */
  get members(): readonly Process[] {
    const addrs = new Set(this.#conns.map(({ remoteAddr }) => remoteAddr));
    return [...addrs].flatMap((addr) => this.#world.living.get(addr) ?? []);
  }

  /** Runs a program once the client has connected. A rejection is a violation. */
  run(program: (client: ClusterClient) => unknown): void {
    this.connected.then(program)
      .catch((error) => this.#world.fail(`the program of ${this.name} failed: ${error.stack}`));
  }

  pause(ms: number, suspended: boolean): void {
    this.sim.pause(ms, { suspended });
    this.pausedUntilMs = Math.max(this.pausedUntilMs, this.#world.time.nowMs + ms);
  }

  /** Resets its connections. The requests in flight still arrive, and their responses are lost. */
  disconnect(): void {
    this.sim.run(() => this.#conns.forEach((conn) => conn.abort()));
  }

  kill(): void {
    this.#world.network.kill(this.addr);
  }

  get #conns() {
    return [...this.#world.network.conns].filter(({ from, isOpen }) =>
      isOpen && from === this.addr
    );
  }

  async #connect(timeoutMs: number): Promise<ClusterClient> {
    const world = this.#world, { name, sim, random, defer } = this;
    const transport = world.network.transport(this.addr, sim);
    const dial = transport.dial.bind(transport);
    transport.dial = (to, options) =>
      dial(to === BALANCER ? this.#anyMember()?.addr ?? to : to, options);
    // A client accepts no connections, so its attempts to start can share the transport.
    transport.serve = () => {};
    const during = <T>(promise: Promise<T>) => promise;
    const host = { clock: sim.clock, wallMs: () => sim.wallMs(), random, defer, transport, during };
    const discover = random() < 0.7;
    const options = {
      endpoints: discover ? world.seeds : [BALANCER],
      discover,
      timeoutMs,
      logger: {
        ...SILENT,
        warn: (message: string) => world.log(`  ${name} warn: ${message}`),
        error(message: string, fields?: object) {
          if (message === "a task failed") return;
          world.fail(`${name} logs an error: ${message} ${Object(fields).error?.stack}`);
        },
      },
    };
    for (;; await sleep(this, VIEW_INTERVAL_MS)) {
      const topology = this.#topology();
      const client = topology && await virtualClient(host, topology, options).catch((error) => {
        if (!mayReconnect(error)) world.fail(`${name} could not start: ${error.stack}`);
      });
      if (!client) continue;
      world.log(`started ${name}${discover ? "" : " behind a load balancer"}`);
      this.#caller = clientInternalsOf(client, "inspect")!.running("inspect") as ClientCaller;
      this.#followViews();
      return client;
    }
  }

  #followViews(): void {
    const topology = this.#topology();
    if (topology !== undefined) this.#caller!.session.context.cache.offer(topology);
    this.sim.clock.setTimer(VIEW_INTERVAL_MS, () => this.#followViews());
  }

  /** The view of a random member, which may be outdated. */
  #topology(): Topology | undefined {
    const member = this.#anyMember();
    const runtime = member?.sim.awake ? runtimeOf(member) : undefined;
    if (!runtime?.view.partitions.length) return undefined;
    const { view, state: { hash }, options: { clusterName } } = runtime;
    return { cluster: clusterName, hash, agreed: true, current: true, view };
  }

  #anyMember(): Process | undefined {
    const { living } = this.#world;
    return [...living.values()][Math.floor(this.random() * living.size)];
  }
}
