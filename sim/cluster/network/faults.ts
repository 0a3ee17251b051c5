import { Buffer } from "node:buffer";
import type { ClusterOptions } from "../../../cluster/options.ts";
import { memberWithSession } from "../../../cluster/coordination/core/state.ts";
import type { SimConn } from "../../../cluster/coordination/memory/conn.ts";
import { named } from "../../../transport/protocols/negotiation.ts";
import type { Process } from "../process.ts";
import { KEYS, ProgressChecks, Violation } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { DeadConnections } from "./dead_connections.ts";

const RECOVERY_MS = 10_000;
const RECOVERY_AFTER_HEAL_MS = 5_000;
/** The part of a deadline in which the calls that check it must complete. */
const CALL_MS = 1_500;
const POLL_MS = 100;
const MTU_BYTES = 1_400;
const RAFT_PREFIX = Buffer.from(named("raft"));

/** Injects one fault that leaves connections dead, and checks the time to recovery. */
export class NetworkFaults implements Workload {
  readonly #world: ClusterWorld;
  readonly #checks: ProgressChecks;
  readonly #dead: DeadConnections;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#checks = new ProgressChecks(world);
    this.#dead = new DeadConnections(world);
  }

  options(): Partial<ClusterOptions> {
    const holders = this.#world.slots.filter(({ weight }) => weight > 0).length;
    return { minReplicas: holders > 2 ? 2 : 1, evictAfterMs: 30_000 };
  }

  async finish(): Promise<string | undefined> {
    const faults = Object.entries({
      forgets: () => this.#forget(),
      partitions: () => this.#partition(),
      reboots: () => this.#reboot(),
      withholds: () => this.#withholdState(),
      truncates: () => this.#loseLargePackets(),
    });
    const [name, inject] = this.#pick(faults);
    try {
      await this.#checks.prepare();
      this.#world.report(name);
      this.#excuseLostSessions();
      await inject();
      this.#dead.diesAt = () => false;
      await this.#checks.settle(`after the network ${name}`);
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
  }

  /** A firewall loses its state, for all connections or those of one member. */
  async #forget(): Promise<void> {
    const addr = this.#world.chance(0.5) ? this.#pick(this.#checks.all).addr : undefined;
    this.#dead.silence(({ from }) => addr === undefined || from === addr);
    await this.#expectCalls(this.#checks.all, RECOVERY_MS, "after connections went silent");
  }

  async #partition(): Promise<void> {
    const world = this.#world;
    const { all } = this.#checks;
    for (const process of world.chance(0.5) ? all : [this.#pick(all)]) world.isolate(process);
    this.#dead.silence(({ from, remoteAddr }) => !world.reaches(from, remoteAddr));
    await this.#checks.sleep(5_000 + world.int(15_000));
    world.heal();
    this.#excuseLostSessions();
    await this.#expectCalls(all, RECOVERY_AFTER_HEAL_MS, "after a partition");
  }

  async #reboot(): Promise<void> {
    const world = this.#world;
    const slot = this.#pick(world.slots);
    const before = world.living.get(slot.addr)!;
    world.isolate(before);
    this.#dead.silence(({ from }) => from === slot.addr);
    world.kill(before);
    await this.#checks.sleep(world.int(8_000));
    world.heal();
    world.start(slot);
    this.#excuseLostSessions();
    const rebooted = world.living.get(slot.addr)!;
    const [backoffMs] = await Promise.all([
      this.#watchRejoin(rebooted),
      this.#expectCalls(this.#checks.all, RECOVERY_MS, "after a reboot"),
    ]);
    await this.#checks.sleep(backoffMs);
    const { ready, reasons } = rebooted.cluster.health;
    if (!ready) throw new Violation(`no progress: ${slot.name} is not ready: ${reasons}`);
  }

  /**
   * Checks that the dead connections to its previous process are not held against a member.
   *
   * @returns Its backoff, if the reboot and the random faults add up to a crash loop, or else 0.
   */
  async #watchRejoin(process: Process): Promise<number> {
    let firstSession = 0;
    let backoffMs = 0;
    for (let waitedMs = 0; waitedMs < RECOVERY_MS; waitedMs += POLL_MS) {
      await this.#checks.sleep(POLL_MS);
      const { name, state, strategy } = process;
      const session = strategy?.session ?? 0;
      firstSession ||= session;
      if (session !== firstSession) throw new Violation(`${name} lost its session after a reboot`);
      const quarantine = state && memberWithSession(state, session)?.quarantine;
      if (quarantine?.cause === "link") {
        throw new Violation(`the reboot of ${name} counts as a broken link`);
      }
      backoffMs = quarantine?.forMs ?? backoffMs;
    }
    return backoffMs;
  }

  /** Raft's heartbeats reach a member, and its entries and snapshots do not. */
  async #withholdState(): Promise<void> {
    const [victim, others] = this.#pickFollower();
    const raftStreams = new WeakSet<SimConn>();
    this.#dead.diesAt = (conn, bytes) => {
      if (conn.remoteAddr === victim.addr && RAFT_PREFIX.equals(bytes)) raftStreams.add(conn);
      return raftStreams.has(conn) && Buffer.from(bytes).includes('{"');
    };
    // A stream names its protocol only when it opens.
    for (const conn of [...this.#world.network.conns]) if (conn.from === victim.addr) conn.abort();
    await others[0]!.cluster.updateSelf({ metadata: { changed: "yes" } });
    await this.#expectCalls(others, RECOVERY_MS, "while a member gets no state");
    const leads = others[0]!.cluster.partitions.some(({ leader }) => leader?.name === victim.name);
    if (leads || victim.cluster.health.ready) {
      throw new Violation(`${victim.name} still serves with a stale state`);
    }
  }

  async #loseLargePackets(): Promise<void> {
    const [victim, others] = this.#pickVictim(() => true);
    const loseAt = (...ends: readonly Process[]) => {
      this.#dead.diesAt = ({ from, remoteAddr }, { length }) =>
        length > MTU_BYTES && ends.every(({ addr }) => addr === from || addr === remoteAddr);
    };
    const write = ({ cluster }: Process, key: string, options?: { signal: AbortSignal }) =>
      cluster.store("large").set(key, "x".repeat(2 * MTU_BYTES), options);
    if (this.#world.chance(0.5)) {
      // One link fails first, so that its healthy end may be quarantined.
      loseAt(victim, this.#pick(others));
      const calls = new AbortController();
      for (const key of KEYS) write(victim, key, { signal: calls.signal }).catch(() => {});
      await this.#checks.sleep(RECOVERY_MS);
      calls.abort(); // health would report their timeouts until long after the repair
    }
    loseAt(victim);
    if (victim.strategy!.controller!.self) {
      // With few partitions, no other entry of its Raft log is large.
      const metadata = { large: "x".repeat(2 * MTU_BYTES) };
      victim.cluster.updateSelf({ metadata }).catch(() => {});
    }
    await this.#checks.call(
      others,
      2 * RECOVERY_MS,
      "write while large packets are lost",
      write,
      // With `minReplicas: 1` it may have acknowledged writes alone, which a failover would lose.
      (partition) => {
        const { inSync, minInSync } = others[0]!.state!.partitions[partition]!;
        return minInSync === 1 && inSync.length === 1 &&
          inSync[0]!.member === victim.strategy!.member;
      },
    );
    const { name } = victim;
    this.#checks.assertReported(others, new RegExp(`^${name} is quarantined|unreachable: ${name}`));
  }

  /** Calls that begin during the fault must end by the deadline too. */
  async #expectCalls(members: readonly Process[], withinMs: number, when: string): Promise<void> {
    const checks = this.#checks;
    await Promise.all([
      checks.write(members, withinMs, when),
      checks.sleep(withinMs - CALL_MS).then(() => checks.write(members, CALL_MS, when)),
    ]);
  }

  #excuseLostSessions(): void {
    for (const process of this.#checks.all) process.healthySinceMs = Infinity;
  }

  #pickFollower(): readonly [Process, readonly Process[]] {
    return this.#pickVictim((one) => !one.strategy!.controller!.self);
  }

  #pickVictim(isEligible: (process: Process) => boolean): readonly [Process, readonly Process[]] {
    const { all } = this.#checks;
    const victim = this.#pick(all.filter((one) => one.weight > 0 && isEligible(one)));
    return [victim, all.filter((one) => one !== victim)];
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#world.int(items.length)]!;
  }
}
