import { type ClusterSummary, isAfter } from "../../cluster/coordination/core/bootstrap/hello.ts";
import { type Process, summaryOf } from "./process.ts";

/** Maximum time that two clusters may appear active, until members of the lost one notice. */
const OVERLAP_MS = 3_000;
/** A member with a fault within this time may have been unreachable during a bootstrap. */
const STABLE_MS = 6_000;
/** Peers wait for a member for 5 s after its last probe, which it sent just before its bootstrap. */
const FORGOTTEN_MS = 4_500;

/** Checks that only one cluster exists. */
export class BootstrapChecker {
  /** When each cluster was bootstrapped or re-bootstrapped. */
  readonly #startedMs = new Map<string, number>();
  readonly #seeds: readonly string[];
  readonly #living: () => readonly Process[];
  /** The incarnation with which each process applied its last state. */
  readonly #incarnations = new Map<Process, string | undefined>();
  #sinceMs: number | undefined;
  /**
   * Whether a documented split brain occurred, in which only unreachable non-seed members had the
   * latest state.
   */
  excused = false;

  constructor(seeds: readonly string[], living: () => readonly Process[]) {
    this.#seeds = seeds;
    this.#living = living;
  }

  /** Whether two clusters were active at the last check. */
  get overlap(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** A member observed a cluster. @returns The violation, if any. */
  observe(process: Process, cluster: string, nowMs: number): string | undefined {
    const { name, strategy } = process;
    this.#incarnations.set(process, strategy?.member);
    if (this.#startedMs.has(cluster)) return undefined;
    const root = rootOf(cluster);
    const isKnown = [...this.#startedMs.keys()].some((id) => rootOf(id) === root);
    this.excused ||= this.#hasHiddenSibling(cluster, nowMs) ||
      this.#hasHiddenQuorum(cluster, nowMs);
    this.#startedMs.set(cluster, nowMs);
    if (isKnown) return undefined;
    const others = this.#living().filter((one) =>
      one.state !== undefined && rootOf(one.state.cluster) !== root && !this.#forgot(one)
    );
    if (others.length === 0) return undefined;
    const within = others.find((one) => !this.#isHidden(one, nowMs));
    this.excused ||= within === undefined;
    return within &&
      `${name} bootstraps ${cluster} beside ${within.state!.cluster} of ${within.name}`;
  }

  /** @returns The violation, if any. */
  check(nowMs: number): string | undefined {
    const working = new Set(
      this.#living().flatMap(({ sim, strategy, state }) =>
        sim.awake && state !== undefined && strategy?.holdsLease ? state.cluster : []
      ),
    );
    if (working.size < 2) this.#sinceMs = undefined;
    else this.#sinceMs ??= nowMs;
    return this.#sinceMs !== undefined && nowMs - this.#sinceMs > OVERLAP_MS && !this.excused
      ? `two clusters are active: ${[...working].join(" and ")}`
      : undefined;
  }

  /** Whether a bootstrap may miss this member, because it is a possibly unreachable non-seed. */
  #isHidden({ addr, healthySinceMs }: Process, nowMs: number): boolean {
    return !this.#seeds.includes(addr) && nowMs - healthySinceMs < STABLE_MS;
  }

  /** Whether a non-seed member re-bootstrapped the same cluster and has been unreachable since. */
  #hasHiddenSibling(cluster: string, nowMs: number): boolean {
    // A member admitted to that cluster derives the next ID from it, even without receiving its
    // state.
    const latest = [...this.#startedMs.keys()].at(-1);
    const isRival = (id: string) =>
      !isAfter(cluster, id) || (id === latest && isAfter(id, `${rootOf(id)}.1`));
    const [holder, other] = this.#living().filter(({ state: { cluster: id = "" } = {} }) =>
      id !== cluster && rootOf(id) === rootOf(cluster) && isRival(id)
    );
    return holder !== undefined && other === undefined && this.#isHidden(holder, nowMs) &&
      nowMs - this.#startedMs.get(holder.state!.cluster)! > FORGOTTEN_MS;
  }

  /** Whether an outdated member re-bootstraps while the remaining voters are unreachable, and no seed knows that they suffice. */
  #hasHiddenQuorum(cluster: string, nowMs: number): boolean {
    const holders = this.#living().filter(({ state }) =>
      state?.cluster && isAfter(cluster, state.cluster)
    );
    const hidden = holders.filter((one) => this.#isHidden(one, nowMs));
    return hidden.length > 0 && canElect(hidden) &&
      !holders.some((one) => this.#seeds.includes(one.addr) && canElect([...hidden, one]));
  }

  /** A member that is evicted from Raft starts a new incarnation without a log, like a new process. */
  #forgot(process: Process): boolean {
    const { strategy } = process;
    return strategy?.remembered !== undefined &&
      strategy.member !== this.#incarnations.get(process);
  }
}

/** A re-bootstrap needs a configuration whose majority is gone. @returns The violation, if any. */
export function checkMajorityLost(
  process: Process,
  living: readonly Process[],
): string | undefined {
  const { id } = summaryOf(process)!;
  return canElect(living.filter((one) => summaryOf(one)?.id === id))
    ? `${process.name} re-bootstraps ${id}, whose majority is running`
    : undefined;
}

/** Whether these members are a majority in the configuration of each. */
export function canElect(members: readonly Process[]): boolean {
  const running = new Set(members.flatMap((one) => one.closing ? [] : one.strategy!.member));
  const hasMajority = (voters: ClusterSummary["voters"]) =>
    voters.filter(([member]) => running.has(member)).length > voters.length / 2;
  return members.every((one) => {
    const { voters = [], outgoing = [] } = summaryOf(one) ?? {};
    return hasMajority(voters) && (outgoing.length === 0 || hasMajority(outgoing));
  });
}

function rootOf(cluster: string): string {
  return cluster.slice(0, cluster.lastIndexOf("."));
}
