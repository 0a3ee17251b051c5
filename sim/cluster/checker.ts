import { memberOf, type State } from "../../cluster/coordination/core/state.ts";
import { versionAt } from "../../cluster/coordination/core/versions.ts";
import { BootstrapChecker } from "./bootstraps.ts";
import { PARTITIONS, type Process } from "./process.ts";
import { StateChecker } from "./states.ts";
import { EventChecker } from "./event_checks.ts";

/** Options of {@link Checker}. */
export interface CheckerOptions {
  readonly living: () => readonly Process[];
  readonly seeds: readonly string[];
}

/** Checks the invariants of all members after every instant. */
export class Checker {
  readonly #options: CheckerOptions;
  #states: StateChecker;
  /** States up to this version may belong to a history that a restore has abandoned. */
  #abandonedVersion = -1;
  readonly #bootstraps: BootstrapChecker;
  /** The token and leader of each partition's latest leadership. */
  readonly #latest: { readonly token: number; readonly holder: Process | undefined }[];
  readonly #eventCheckers = new Map<Process, EventChecker>();
  /** The session for which each process held a lease at the last check; 0 if none, or if it was paused. */
  readonly #leases = new Map<Process, number>();
  readonly #clusters = new Set<string>();
  /** The wall time from which a new cluster's tokens exceed all earlier ones. */
  #safeWallMs = 0;
  #changed = false;
  #failure: string | undefined;

  constructor(options: CheckerOptions) {
    this.#options = options;
    this.#latest = new Array(PARTITIONS).fill({ token: 0, holder: undefined });
    this.#states = new StateChecker(options.living);
    this.#bootstraps = new BootstrapChecker(options.seeds, options.living);
  }

  /** Whether all seeds lost their state, or a rewound disk made a majority forget a commit. */
  get excused(): boolean {
    return this.#bootstraps.excused || this.#states.hasForgottenCommit;
  }

  /** The number of bootstraps and re-bootstraps. */
  get bootstraps(): number {
    return this.#clusters.size;
  }

  /** Records a violation from a context that cannot throw. */
  fail(what: string | undefined): void {
    if (!this.excused) this.#failure ??= what;
  }

  /**
   * Records a restore of one disk, or of all disks at `abandonedVersion`. Tokens must still
   * increase.
   */
  restored(abandonedVersion: number | undefined): void {
    if (abandonedVersion !== undefined) {
      this.#abandonedVersion = abandonedVersion;
      this.#states = new StateChecker(this.#options.living);
    }
    this.#states.restored();
  }

  /** Records a `recover()`. The members that it gives up may have issued any token, and may return. */
  recovered(cluster: string): void {
    this.#forgetTokens();
    this.#states.givenUp = cluster;
  }

  /** Starts checking a process. */
  follow(process: Process): void {
    this.#eventCheckers.set(process, new EventChecker(process.cluster));
  }

  /** A member observed a state. */
  committed(process: Process, state: State, nowMs: number): void {
    if (state.version > this.#abandonedVersion) this.fail(this.#states.committed(process, state));
    // After a restore, only a wall clock that has passed the abandoned versions keeps tokens increasing.
    else if (versionAt(process.sim.wallMs()) <= this.#abandonedVersion) this.#forgetTokens();
    if (!this.#clusters.has(state.cluster)) this.#bootstrapped(process, state);
    else if (process.state?.cluster === state.cluster) this.#forgetRemoved(process.state, state);
    process.state = state;
    this.#changed = true;
    if (state.cluster !== "") this.fail(this.#bootstraps.observe(process, state.cluster, nowMs));
  }

  /** Checks all invariants. @throws {Error} On a violation. */
  check(nowMs: number, living: Iterable<Process>): void {
    for (const process of living) {
      const { sim, strategy } = process;
      const session = sim.awake && strategy?.holdsLease ? strategy.session : 0;
      if (session === this.#leases.get(process)) continue;
      this.#leases.set(process, session);
      this.#changed = true;
    }
    // Leaderships and views depend only on states and leases, which rarely change.
    if (this.#changed || this.#bootstraps.overlap) this.#checkAll(nowMs);
    this.#changed = false;
    if (this.#failure !== undefined) throw new Error(this.#failure);
  }

  #bootstrapped({ sim, state: before }: Process, { cluster, rebootstrapped }: State): void {
    const wallMs = sim.wallMs();
    const isUnbroken = rebootstrapped && before?.cluster === [...this.#clusters].at(-1);
    this.#clusters.add(cluster);
    // A drain that the bootstrapping member never saw is lost with the majority.
    for (const one of this.#options.living()) {
      if (before?.members.find(({ id }) => id === one.drained)?.weight !== 0) {
        one.drained = undefined;
      }
    }
    // Once the last bootstrap is forgotten, only the wall clock keeps tokens increasing, and it may have been set back.
    if (!isUnbroken && wallMs < this.#safeWallMs) this.#forgetTokens();
    this.#safeWallMs = Math.max(this.#safeWallMs, wallMs) + 1_000;
  }

  /** A drain ends with the member's record, even if it joins a successor cluster as the same incarnation. */
  #forgetRemoved(before: State, state: State): void {
    if (state.members === before.members) return;
    for (const one of this.#options.living()) {
      if (one.drained && memberOf(before, one.drained) && !memberOf(state, one.drained)) {
        one.drained = undefined;
      }
    }
  }

  #forgetTokens(): void {
    this.#latest.fill({ token: 0, holder: undefined });
  }

  #checkAll(nowMs: number): void {
    const awake = this.#options.living().filter(({ sim }) => sim.awake);
    for (let partition = 0; partition < PARTITIONS; partition++) this.#leader(partition, awake);
    for (const process of awake) {
      const violation = this.#eventCheckers.get(process)!.check();
      if (violation !== undefined) this.fail(`${process.name} ${violation}`);
      this.fail(this.#states.check(process));
    }
    this.fail(this.#bootstraps.check(nowMs));
  }

  #leader(partition: number, awake: readonly Process[]): void {
    let leader: string | undefined;
    for (const process of awake) {
      const { cluster, name } = process;
      const held = cluster.leadership(partition as never);
      if (held === undefined) continue;
      if (leader !== undefined) this.fail(`${leader} and ${name} lead partition ${partition}`);
      leader = name;
      const { token, holder } = this.#latest[partition]!;
      if (held.token < token || (held.token === token && holder !== process)) {
        this.fail(`${name} leads partition ${partition} with the old token ${held.token}`);
      }
      this.#latest[partition] = { token: held.token, holder: process };
    }
  }
}
