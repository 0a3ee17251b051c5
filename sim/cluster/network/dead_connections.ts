import type { SimConn } from "../../../cluster/coordination/memory/conn.ts";
import type { SimTransport } from "../../../cluster/coordination/memory/network.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { CheckResult } from "../../../transport/liveness/core/stall_detector.ts";
import { LivenessMonitor, type Watch } from "../../../transport/liveness/monitor.ts";
import type { ClusterWorld } from "../world.ts";

const SYN_RETRY_MS = 1_000;

/**
 * Connections that stay dead although new ones work, as in TCP's backoff after a partition. Their
 * diallers run the transport's own monitor on them. Live connections would respond to every ping, and
 * so need none.
 */
export class DeadConnections {
  /** Chooses the writes at which a connection dies. */
  diesAt: (conn: SimConn, bytes: Uint8Array) => boolean = () => false;
  readonly #world: ClusterWorld;
  readonly #monitors = new WeakMap<SimTransport, LivenessMonitor>();
  readonly #watches = new WeakMap<SimConn, Watch>();

  constructor(world: ClusterWorld) {
    this.#world = world;
    world.network.onWrite = (conn, bytes) => {
      if (this.diesAt(conn, bytes)) this.#silence(conn);
      this.#watches.get(conn)?.sent();
    };
  }

  /** Silences the open connections of which one end matches. */
  silence(matches: (end: SimConn) => boolean): void {
    for (const conn of [...this.#world.network.conns]) if (matches(conn)) this.#silence(conn);
  }

  #silence({ dialler }: SimConn): void {
    if (this.#watches.has(dialler)) return;
    this.#world.count("silences");
    dialler.silence();
    const watch = this.#monitorOf(dialler.place).watch(dialler.remoteAddr, {
      ping: () => void (dialler.isOpen || watch.stop()),
      replace: () => dialler.abort(),
    });
    this.#watches.set(dialler, watch);
  }

  #monitorOf(place: SimTransport): LivenessMonitor {
    const monitor = this.#monitors.get(place) ??
      new LivenessMonitor(place.process.clock, (peer) => this.#check(place, peer));
    this.#monitors.set(place, monitor);
    return monitor;
  }

  async #check({ addr, process }: SimTransport, peer: string): Promise<CheckResult> {
    const { network } = this.#world;
    const isReachable = network.reaches(addr, peer) && network.reaches(peer, addr);
    const roundTripMs = network.latencyMs() + network.latencyMs();
    await pause(process.clock, isReachable ? 2 * roundTripMs : SYN_RETRY_MS);
    if (!isReachable) return "unreachable";
    return network.places.get(peer)?.process.awake === false ? "blocked" : { roundTripMs };
  }
}
