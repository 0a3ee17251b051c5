import type {
  Address,
  GossipCore,
  GossipEffect,
  GossipStats,
  MessageReader,
} from "../../gossip/strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { Admission } from "../../membership/lifecycle/admission.ts";
import type { Observer } from "../../membership/view/observers.ts";
import { View } from "../../membership/view/view.ts";
import type { Peer, PeerState, Tags } from "../../shard/peer.ts";
import type { Sharder } from "../../shard/sharder.ts";
import type { Hub } from "../hub.ts";
import { JoiningLoop } from "./joining_loop.ts";
import type { Endpoint, Network } from "../network/network.ts";
import type { Ending, Packet } from "../observation.ts";
import { ProcessClock } from "./process_clock.ts";
import type { ProcessSettings } from "./process_settings.ts";
import { ProcessExchanges } from "./process_exchanges.ts";
import type { Simulation } from "../simulation.ts";
import { SteppedCore } from "./stepped_core.ts";
import type { SimulatedExchange, StreamEndpoint } from "../network/streams.ts";
import { ViolationError } from "../violation.ts";
import { EventLoop } from "./event_loop.ts";

/** Matches `NodeLimits`. */
const LEAVE_TIMEOUT_MS = 5_000;

export interface MemberProcessOptions {
  readonly simulation: Simulation;
  readonly network: Network;
  readonly hub: Hub;
  readonly settings: ProcessSettings;
  readonly slot: number;
  readonly id: number;
  readonly name: string;
  readonly address: Address;
  readonly clusterName: string;
  readonly generation: number;
  readonly clockRate: number;
  /** Finds addresses of the cluster. */
  readonly discover: () => readonly Address[];
  /** Called when the process exits. */
  readonly ended: (process: MemberProcess, how: Ending) => void;
}

/**
 * One process of a node. Drives a gossip core in virtual time, as `membership/` does in real time.
 */
export class MemberProcess implements Endpoint, StreamEndpoint {
  readonly slot: number;
  readonly id: number;
  readonly name: string;
  readonly address: Address;
  readonly clusterName: string;
  readonly generation: number;
  readonly startedAt: number;
  endedAt: number = Infinity;
  phase: "running" | "leaving" | "ended" = "running";
  observed: readonly Peer[] | undefined;
  /** If positive, the process crashes after this many more effects. */
  effectsUntilCrash = 0;
  readonly clock: ProcessClock;
  readonly #options: MemberProcessOptions;
  readonly #core: GossipCore;
  readonly #stepped: SteppedCore;
  readonly #view: View;
  readonly #admission: Admission;
  readonly #joining: JoiningLoop;
  readonly #random: Prng;
  readonly #exchanges: ProcessExchanges;
  readonly #eventLoop: EventLoop;

  /** Starts the process without joining a cluster. */
  constructor(options: MemberProcessOptions) {
    const { simulation, network, hub, settings } = options;
    this.#options = options;
    this.slot = options.slot;
    this.id = options.id;
    this.name = options.name;
    this.address = options.address;
    this.clusterName = options.clusterName;
    this.generation = options.generation;
    this.startedAt = simulation.now;
    this.#random = simulation.random(`process:${options.slot}:${options.id}`);
    const eventLoop = this.#eventLoop = new EventLoop(simulation, () => hub.woke(this));
    this.clock = new ProcessClock({
      simulation,
      startMs: simulation.now / 1000,
      rate: options.clockRate,
      eventLoop,
    });
    this.#core = settings.strategy.create({
      name: options.name,
      address: options.address,
      clusterName: options.clusterName,
      generation: options.generation,
      random: simulation.random(`core:${options.slot}:${options.id}`),
      now: this.clock.now(),
    });
    const itself = { name: this.name, addr: this.address, self: true, state: this.#core.state };
    this.#view = new View([Object.freeze(itself)], settings.algorithm, {
      updateStarted: () => () => {},
      failed: (error) => {
        throw error;
      },
      sharderWarns: () => {},
    });
    this.#view.observe((peers) => {
      this.observed = peers;
    });
    this.#admission = new Admission({
      minClusterSize: settings.minClusterSize,
      waitTimeoutMs: undefined,
      clock: this.clock,
      onAdmitted: () => {},
    });
    this.#stepped = new SteppedCore({
      core: this.#core,
      clock: this.clock,
      eventLoop,
      name: this.name,
      isRunning: () => this.phase !== "ended",
      perform: (effect) => {
        this.#perform(effect);
        // SWIM events have no external effect, and recorded seeds rely on their not being counted.
        if (effect.type === "event" && settings.strategy.name === "swim") return;
        if (this.effectsUntilCrash > 0 && --this.effectsUntilCrash === 0) this.crash();
      },
      stepped: () => hub.stepped(this),
    });
    this.#joining = new JoiningLoop({
      clock: this.clock,
      random: this.#random,
      intervalMs: settings.rejoinIntervalMs,
      maxJoinPeers: settings.maxJoinPeers,
      discover: () => options.discover().filter((address) => address !== this.address),
      known: () => new Set(this.peers.map(({ addr }) => addr)),
      join: (addresses, ended) => this.join(addresses, ended),
    });
    this.#exchanges = new ProcessExchanges({
      simulation,
      network,
      hub,
      random: this.#random,
      clock: this.clock,
      eventLoop,
      core: this.#core,
      owner: this,
      listener: (address) => network.at(address) as MemberProcess | undefined,
      feed: (input) => this.#stepped.feed(input),
    });
    network.listen(this);
    hub.started(this);
    this.#stepped.feed({ type: "timeout" });
    this.#admission.begin();
  }

  /** See `ProcessInfo.peers`. */
  get peers(): readonly Peer[] {
    return this.#view.peers;
  }
  /** The protocol core, exposed for watchers. */
  get core(): GossipCore {
    return this.#core;
  }
  /** See `ProcessInfo.localMs`. */
  get localMs(): number {
    return this.clock.now();
  }
  /** See `ProcessInfo.state`. */
  get state(): PeerState {
    return this.#core.state;
  }
  /** See `ProcessInfo.sharder`. */
  get sharder(): Sharder {
    return this.#view.sharder;
  }
  /** See `ProcessInfo.stats`. */
  get stats(): GossipStats {
    return this.#core.stats;
  }
  /** See `ProcessInfo.paused`. */
  get paused(): boolean {
    return this.#eventLoop.paused;
  }
  /** See `ProcessInfo.pendingOperations`. */
  get pendingOperations(): number {
    return this.#stepped.pending;
  }
  /** Whether the cluster has ever reached `minClusterSize`. */
  get admitted(): boolean {
    return this.#admission.admitted;
  }
  /** Whether the first join is in progress. */
  get joining(): boolean {
    return this.#joining.joining;
  }

  /** Subscribes to view changes and returns a function that unsubscribes. */
  observe(observer: Observer): () => void {
    return this.#view.observe(observer);
  }

  /**
   * Joins through the given and discovered addresses, then periodically rejoins missing members.
   */
  start(addresses: readonly Address[]): void {
    this.#eventLoop.arrival(() => this.#joining.start(addresses));
  }

  /** Makes a single join attempt. */
  join(addresses: readonly Address[], ended: (joined: boolean) => void = () => {}): void {
    this.#stepped.operate(
      (operation) => ({ type: "join", operation, addresses }),
      (outcome) => ended(outcome.type === "done"),
    );
  }

  /** Announces a new state. */
  changeState(state: PeerState, ended: (done: boolean) => void = () => {}): void {
    this.#stepped.operate(
      (operation) => ({ type: "changeState", operation, state }),
      (outcome) => ended(outcome.type === "done"),
    );
  }

  /** Replaces the tags. */
  setTags(tags: Tags): void {
    this.local((core) => {
      core.setTags!(tags);
      this.#stepped.feed({ type: "timeout" });
    });
  }

  /** Calls the core directly, as the application would. Deferred while the process is paused. */
  local(run: (core: GossipCore, now: number) => void): void {
    this.#eventLoop.arrival(() => run(this.#core, this.clock.now()));
  }

  /** Broadcasts a leave message, and exits when that completes or times out. */
  leave(): void {
    if (this.phase !== "running") return;
    this.phase = "leaving";
    this.#view.end();
    this.#admission.close();
    this.#joining.close();
    this.#options.hub.leaving(this);
    this.clock.setTimer(LEAVE_TIMEOUT_MS, () => this.#end("leave"));
    this.#stepped.operate(
      (operation) => ({ type: "leave", operation }),
      () => this.#options.simulation.at(0, () => this.#end("leave")),
    );
  }

  /** Exits without notifying peers. */
  crash(): void {
    this.#end("crash");
  }

  /** Blocks the event loop, so that timers fire late and input queues up. */
  pause(ms: number): void {
    const { simulation, hub } = this.#options;
    if (this.phase === "ended") return;
    if (!this.paused) hub.slept(this);
    this.#eventLoop.pause(simulation.now + Math.ceil(ms * 1000));
  }

  /** See {@link Endpoint.packet}. */
  packet(packet: Packet): void {
    if (this.paused) {
      const eventLoop = this.#eventLoop;
      if (eventLoop.waitingPackets >= this.#options.settings.maxWaitingPackets) {
        return this.#options.hub.overflowed(this);
      }
      eventLoop.waitingPackets++;
      eventLoop.arrival(() => this.#receive(packet));
    } else this.#receive(packet);
  }

  /** See {@link StreamEndpoint.accept}. */
  accept(exchange: SimulatedExchange): MessageReader | undefined {
    return this.phase === "ended" ? undefined : this.#exchanges.accept(exchange);
  }

  /** See {@link StreamEndpoint.request}. */
  request(exchange: SimulatedExchange, bytes: Uint8Array): void {
    this.#exchanges.request(exchange, bytes);
  }

  /** See {@link StreamEndpoint.broken}. */
  broken(exchange: SimulatedExchange): void {
    this.#exchanges.broken(exchange);
  }

  #receive(packet: Packet): void {
    if (this.phase === "ended") return;
    this.#options.hub.delivered(this, packet);
    this.#stepped.feed({ type: "packet", bytes: packet.bytes });
  }

  #end(how: Ending): void {
    if (this.phase === "ended") return;
    const { network, hub, ended, simulation } = this.#options;
    this.phase = "ended";
    this.endedAt = simulation.now;
    this.#eventLoop.end();
    this.#stepped.end();
    this.#joining.close();
    this.#view.end();
    this.clock.stop();
    this.#exchanges.end();
    network.close(this);
    ended(this, how);
    hub.ended(this, how);
  }

  #perform(effect: GossipEffect): void {
    const { network, hub } = this.#options;
    switch (effect.type) {
      case "send":
        network.send(this, effect.to, effect.bytes);
        break;
      case "exchange":
        this.#exchanges.open(effect);
        break;
      case "reply":
        this.#exchanges.reply(effect.exchange, effect.bytes);
        break;
      case "hangUp":
        this.#exchanges.hangUp(effect.exchange);
        break;
      case "peers":
        this.#viewed(effect.peers);
        break;
      case "done":
      case "failed":
        if (!this.#stepped.ended(effect) && this.phase === "running") {
          throw new ViolationError("operations-end", `${this.name}: an operation ended twice`);
        }
        hub.effect(this, effect);
        break;
      case "conflict":
      case "refused":
      case "warning":
      case "event":
      case "counted":
        hub.effect(this, effect);
        break;
      default:
        effect satisfies never;
    }
  }

  #viewed(peers: readonly Peer[]): void {
    const before = this.#view.peers;
    if (!this.#view.take(peers)) return;
    const { hub, simulation } = this.#options;
    if (this.phase === "leaving") {
      // Exit early if no peer remains to notify.
      if (!peers.some(({ self }) => !self)) simulation.at(0, () => this.#end("leave"));
      return;
    }
    this.#admission.update(peers.length);
    this.#view.announce();
    hub.viewed(this, { before, peers });
  }
}
