/**
 * Random joins, leaves, and changes of state or tags in a simulated cluster, and the time until
 * every view shows them.
 *
 * @module
 */
import type { Prng } from "../../../kit/pure/prng.ts";
import { sameTags } from "../../../shard/peer.ts";
import { formed, type Setting } from "../../charts/measure.ts";
import type { Cluster } from "../../cluster.ts";
import { chance, oneOf } from "../../draw.ts";

/** A change that takes longer counts as never agreed on. */
const MAX_WAIT_MS = 600_000;
/** The resolution of measured times. */
const POLL_MS = 10;

/** A formed cluster whose nodes go through their life cycles. */
export class ChangingCluster {
  readonly cluster: Cluster;
  readonly random: Prng;
  /** The slots that change. They are few, so that each goes through several restarts. */
  readonly subjects: readonly number[];
  #version = 0;

  constructor(setting: Setting) {
    const cluster = this.cluster = formed(setting);
    const random = this.random = cluster.simulation.random("changes");
    const subjects = new Set<number>();
    while (subjects.size < Math.min(6, setting.nodes - 3)) {
      subjects.add(oneOf(random, cluster.slots).index);
    }
    this.subjects = [...subjects];
    if (setting.loss !== undefined) cluster.network.conditions.begin({ loss: setting.loss });
  }

  /** Virtual time in milliseconds. */
  get nowMs(): number {
    return this.cluster.now / 1000;
  }

  /** Advances virtual time, or until `done`. Returns whether `done` stopped it. */
  advance(ms: number, done?: () => boolean): boolean {
    const { simulation } = this.cluster;
    // The simulation asks only after an event, which an idle cluster may not have for seconds.
    return done?.() === true || simulation.run(simulation.now + Math.round(ms * 1000), done);
  }

  /** Takes the next step in the life of a slot's node. A stopped one joins at any address. */
  change(slot: number): void {
    const { cluster, random } = this;
    // A process that is leaving keeps its slot until its broadcast ends.
    this.advance(MAX_WAIT_MS, () => cluster.running(slot)?.phase !== "leaving");
    const process = cluster.running(slot);
    if (process === undefined) {
      const started = cluster.start(slot, { address: oneOf(random, ["same", "new"]) });
      started.start([]);
      if (chance(random, 0.5)) started.changeState("participant");
    } else if (chance(random, 0.25)) this.retag(slot);
    else if (process.state === "viewer") process.changeState("participant");
    else if (process.state === "participant") process.changeState("terminating");
    else process.leave();
  }

  /** Gives a slot's node tags that no node has had. */
  retag(slot: number): void {
    this.cluster.running(slot)!.setTags({ version: String(++this.#version) });
  }

  /** Advances until every view is correct, and returns the milliseconds that this took. */
  agree(): number {
    for (let waitedMs = 0; waitedMs <= MAX_WAIT_MS; waitedMs += POLL_MS) {
      if (this.cluster.converged() && this.#hasEqualViews()) return waitedMs;
      this.advance(POLL_MS);
    }
    return Infinity;
  }

  // Convergence covers names, addresses and states. This adds generations and tags.
  #hasEqualViews(): boolean {
    const [first, ...others] = [...this.cluster.alive()].filter(({ phase }) => phase === "running");
    return others.every(({ peers }) =>
      first!.peers.every(({ generation, tags }, at) =>
        generation === peers[at]!.generation && sameTags(tags, peers[at]!.tags)
      )
    );
  }
}
