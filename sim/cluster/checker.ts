import type { State } from "../../coordination/core/state.ts";
import { Foundings } from "./bootstraps.ts";
import { PARTITIONS, type Process } from "./process.ts";
import { States } from "./states.ts";
import { Told } from "./event_checks.ts";

/** Options of {@link Judge}. */
export interface JudgeOptions {
  readonly living: () => readonly Process[];
  readonly seeds: readonly string[];
}

/** Looks at all members after every instant. */
export class Judge {
  readonly #options: JudgeOptions;
  readonly #states: States;
  readonly #foundings: Foundings;
  /** The latest leadership of each partition: its token, and whose it was. */
  readonly #latest: { readonly token: number; readonly holder: Process | undefined }[];
  readonly #told = new Map<Process, Told>();
  /** The session that each process believed in at the last look; 0: none, or it did not run. */
  readonly #believed = new Map<Process, number>();
  readonly #clusters = new Set<string>();
  /** From this wall time on a new cluster has larger tokens than all before. */
  #safeWallMs = 0;
  #changed = false;
  #failure: string | undefined;

  constructor(options: JudgeOptions) {
    this.#options = options;
    this.#latest = new Array(PARTITIONS).fill({ token: 0, holder: undefined });
    this.#states = new States(options.living);
    this.#foundings = new Foundings(options.seeds, options.living);
  }

  /** Whether two clusters had to come to be, as all seeds had lost their memory. */
  get excused(): boolean {
    return this.#foundings.excused;
  }

  /** How many clusters were founded, anew or not. */
  get foundings(): number {
    return this.#clusters.size;
  }

  /** Something went wrong where nobody could throw. */
  fail(what: string | undefined): void {
    if (!this.excused) this.#failure ??= what;
  }

  /** A process begins. */
  follow(process: Process): void {
    this.#told.set(process, new Told(process.cluster));
  }

  /** A member was told of a state. */
  committed(process: Process, state: State, nowMs: number): void {
    this.fail(this.#states.committed(process, state));
    if (!this.#clusters.has(state.cluster)) this.#founded(process, state);
    process.state = state;
    this.#changed = true;
    if (state.cluster !== "") this.fail(this.#foundings.heard(process, state.cluster, nowMs));
  }

  /** What must always hold. @throws {Error} When it does not. */
  look(nowMs: number, living: Iterable<Process>): void {
    for (const process of living) {
      const { sim, strategy } = process;
      const session = sim.awake && strategy?.holdsLease ? strategy.session : 0;
      if (session === this.#believed.get(process)) continue;
      this.#believed.set(process, session);
      this.#changed = true;
    }
    // Leaderships and views follow from states and beliefs, which most instants leave as they were.
    if (this.#changed || this.#foundings.overlap) this.#lookAtAll(nowMs);
    this.#changed = false;
    if (this.#failure !== undefined) throw new Error(this.#failure);
  }

  #founded({ sim, state: before }: Process, { cluster, anew }: State): void {
    const wallMs = sim.wallMs();
    const isUnbroken = anew && before?.cluster === [...this.#clusters].at(-1);
    this.#clusters.add(cluster);
    // A drain that the founder was never told of is lost with the majority.
    for (const one of this.#options.living()) {
      if (before?.members.find(({ id }) => id === one.drained)?.weight !== 0) {
        one.drained = undefined;
      }
    }
    // Where all memory of the last founding was lost only the wall clock keeps tokens growing: not one that was set back.
    if (!isUnbroken && wallMs < this.#safeWallMs) {
      this.#latest.fill({ token: 0, holder: undefined });
    }
    this.#safeWallMs = Math.max(this.#safeWallMs, wallMs) + 1_000;
  }

  #lookAtAll(nowMs: number): void {
    const awake = this.#options.living().filter(({ sim }) => sim.awake);
    for (let partition = 0; partition < PARTITIONS; partition++) this.#leader(partition, awake);
    for (const process of awake) {
      const wrong = this.#told.get(process)!.look();
      if (wrong !== undefined) this.fail(`${process.name} ${wrong}`);
      this.fail(this.#states.look(process));
    }
    this.fail(this.#foundings.look(nowMs));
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
