import { Buffer } from "node:buffer";
import type { ClusterWorld } from "../world.ts";

/** A request that stays on its connection, which its sender abandons. */
export interface LateRequest {
  /** Whether it has been written. */
  isHeld: boolean;
  /** Lets it arrive, or ends the wait for it. */
  deliver(): void;
}

interface Trap {
  readonly from: string;
  readonly words: readonly string[];
  readonly request: LateRequest;
  release?: () => void;
}

/** Delays chosen requests, as a paused member, a proxy or lost packets do. */
export class LateRequests {
  readonly #traps = new Set<Trap>();

  constructor(world: ClusterWorld) {
    const { network, time } = world, { onWrite } = network;
    network.onWrite = (conn, bytes) => {
      onWrite?.(conn, bytes);
      for (const trap of this.#traps) {
        if (trap.from !== conn.from || conn.dialler !== conn) continue;
        const text = Buffer.from(bytes).toString("latin1");
        if (!trap.words.every((word) => text.includes(word))) continue;
        this.#traps.delete(trap);
        world.report(`delays ${trap.words.join(", ")} from ${conn.from} to ${conn.remoteAddr}`);
        trap.request.isHeld = true;
        trap.release = conn.hold();
        conn.place.process.runAt(time.nowMs + 100 * world.random(), () => conn.abort());
        return;
      }
    };
  }

  /** Holds the next write from an address that has all of these words. */
  next(from: string, words: readonly string[]): LateRequest {
    const deliver = () => {
      this.#traps.delete(trap);
      trap.release?.();
      delete trap.release;
    };
    const trap: Trap = { from, words, request: { isHeld: false, deliver } };
    this.#traps.add(trap);
    return trap.request;
  }
}
