import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { Audit } from "../../objects/audit.ts";
import { objectBugs } from "../../objects/bugs.ts";
import { BusyMoves } from "../../objects/busy_moves.ts";
import { Feeds } from "../../objects/feeds.ts";
import { type SharedState, User } from "../../objects/user.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, type Process } from "../process.ts";
import type { Scenario, Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/**
 * Objects with calls, requests, sockets and alarms. Each has one owner at a time, and no
 * acknowledged write is lost, duplicated or reordered. Slow calls and listeners outlast a move.
 * A partition that is never quiet moves soon, and holds no event for long.
 */
export const scenario: Scenario = {
  workloads: (world) => [new ObjectsWorkload(world), new Feeds(world), new BusyMoves(world)],
  bugs: objectBugs,
};

/** Alarms wait for clocks that were set back, and lost sockets close over 5 s. */
const SETTLE_MS = 45_000;

class ObjectsWorkload implements Workload, SharedState {
  readonly world: ClusterWorld;
  readonly audits: Audit[];
  readonly idleMs: number;
  faultsEnded = false;
  readonly users: Map<Process, User> = new Map();
  readonly #losses: Losses;
  /** The clusters seen so far. Comparing tokens across clusters is left to `Checker`. */
  readonly #clusters = new Set<string>();
  #texts = 0;

  constructor(world: ClusterWorld) {
    this.world = world;
    this.#losses = new Losses(world.living);
    this.idleMs = world.chance(0.5) ? 300 : 60_000;
    this.audits = (["close", "close", "resend"] as const)
      .map((kind, at) => new Audit(`key${at}${world.int(10)}`, kind, world));
  }

  get active(): readonly Audit[] {
    return this.audits.filter(({ isRetired }) => !isRetired);
  }

  text(prefix: string): string {
    return `${prefix}${++this.#texts}`;
  }

  attach(process: Process, random: Prng): void {
    this.users.set(process, new User(this, process, random));
  }

  run(process: Process): Promise<void> {
    return this.users.get(process)!.run();
  }

  committed(state: State): void {
    const { cluster, partitions } = state;
    for (const partition of this.#losses.committed(state)) this.#replaceAudits(partition);
    if (cluster !== "") this.#clusters.add(cluster);
    for (const audit of this.audits) {
      const { leader } = partitions[partitionOf(audit.key)] ?? {};
      audit.token = this.#clusters.size > 1 ? 0 : Math.max(audit.token, leader?.epoch ?? 0);
    }
  }

  /** Audits the ledgers of a lost partition up to the loss, and replaces them. */
  #replaceAudits(partition: number): void {
    const { world } = this;
    for (const audit of this.active.filter(({ key }) => partitionOf(key) === partition)) {
      world.report(`retires ${audit.key}: partition ${partition} was lost`);
      world.fail(audit.retire());
      this.audits.push(new Audit(keyIn(partition, `${audit.key}-`), audit.kind, world));
    }
  }

  killed(process: Process): void {
    for (const { client } of this.users.get(process)!.subscribers) client.closedWith ??= [1006, ""];
  }

  checkInvariants(): string | undefined {
    return this.world.excused ? undefined : this.audits.find(({ overlap }) => overlap)?.overlap;
  }

  endFaults(): void {
    this.faultsEnded = true;
  }

  async finish(): Promise<string | undefined> {
    const { world } = this;
    const user = this.users.get([...world.living.values()][0]!)!;
    const untilMs = world.time.nowMs + SETTLE_MS;
    for (const audit of this.active) {
      for (;;) {
        const read = await user.ledger(audit).read().catch((error) => String(error));
        const missing = typeof read === "string" ? read : audit.missing(read);
        if (missing !== undefined && world.time.nowMs < untilMs) await user.sleep(500);
        else {
          world.report(`audits ${audit.key}`);
          world.fail(typeof read === "string" ? read : audit.violation(read) ?? missing);
          break;
        }
      }
    }
    await user.sleep(1);
    return undefined;
  }
}
