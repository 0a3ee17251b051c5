/**
 * Random joins, leaves, and changes of state or tags in a simulated cluster, and the time until
 * every view shows them.
 *
 * @module
 */
import { encodeTags, NO_TAGS } from "../../../gossip/tags.ts";
import { peerNamed } from "../../../gossip/swim/members/peer_view.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { formed, type Setting } from "../../charts/measure.ts";
import type { Cluster } from "../../cluster.ts";
import { chance, oneOf } from "../../draw.ts";
import type { MemberProcess } from "../../process/member_process.ts";

/** A change that takes longer counts as never agreed on. */
const MAX_WAIT_MS = 600_000;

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
    return simulation.run(simulation.now + Math.round(ms * 1000), done);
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
    } else if (chance(random, 0.25)) process.setTags({ version: String(++this.#version) });
    else if (process.state === "viewer") process.changeState("participant");
    else if (process.state === "participant") process.changeState("terminating");
    else process.leave();
  }

  /** Advances until every view is correct, and returns the milliseconds that this took. */
  agree(): number {
    const since = this.nowMs;
    const agreed = () => this.cluster.converged() && this.subjects.every(this.#isKnown, this);
    return agreed() || this.advance(MAX_WAIT_MS, agreed) ? this.nowMs - since : Infinity;
  }

  // Convergence covers names, addresses and states. This adds generations and tags.
  #isKnown(slot: number): boolean {
    const subject = this.cluster.running(slot);
    if (subject?.phase !== "running") return true;
    const seenBy = ({ peers }: MemberProcess) => {
      const { generation, tags = NO_TAGS } = peerNamed(peers, subject.name)!;
      return `${generation} ${encodeTags(tags)}`;
    };
    const truth = seenBy(subject);
    return [...this.cluster.alive()].every((one) =>
      one.phase !== "running" || seenBy(one) === truth
    );
  }
}
