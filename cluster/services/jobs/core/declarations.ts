import { Streams } from "../../../../kit/pure/prng.ts";

/** A job's schedule, and its policies for missed and lost runs. */
export interface Plan {
  readonly cron: string;
  readonly timeZone: string;
  readonly missed: "latest" | "skip";
  readonly retry: boolean;
}

/** A singleton (tagged `duty`) or a job that a member can run. */
export type Declaration =
  | { readonly kind: "duty"; readonly name: string }
  | {
    readonly kind: "job";
    readonly name: string;
    readonly plan: Plan;
    /** Set while the application's thread is blocked. */
    readonly isBlocked?: true;
  };

/** The session that runs a job, and the plan in force. */
export interface Assignment {
  readonly session: number;
  readonly plan: Plan;
}

/** The assignments of one partition, by name. */
export interface Assignments {
  readonly singletons: ReadonlyMap<string, number>;
  readonly jobs: ReadonlyMap<string, Assignment>;
}

/** Whether two plans have the same expression and time zone. */
export function isSameSchedule(a: Plan, b: Plan): boolean {
  return a.cron === b.cron && a.timeZone === b.timeZone;
}

/**
 * Assigns each name to a session that declared it: preferably the leader's, otherwise by rendezvous
 * hashing. If plans differ, as during a rollout, the newest session's plan wins, and only sessions
 * with its schedule are candidates. A blocked session gets a job only if no other can run it.
 */
export function assign(
  declared: readonly (readonly [session: number, declarations: readonly Declaration[]])[],
  leaderSession: number,
): Assignments {
  const singletons = new Map<string, number>();
  const jobs = new Map<string, Assignment>();
  const blocked = new Set(
    declared.flatMap(([session, all]) => all.some((one) => "isBlocked" in one) ? session : []),
  );
  for (const [session, declarations] of declared.toSorted(([a], [b]) => b - a)) {
    for (const declaration of declarations) {
      const { name } = declaration;
      const score = (one: number) =>
        declaration.kind === "job" && blocked.has(one)
          ? -1
          : one === leaderSession
          ? 1
          : new Streams(one).named(name)();
      const better = (other = session) =>
        other !== session && score(other) > score(session) ? other : session;
      if (declaration.kind === "duty") singletons.set(name, better(singletons.get(name)));
      else {
        const { plan = declaration.plan, session: chosen } = jobs.get(name) ?? {};
        if (isSameSchedule(plan, declaration.plan)) {
          jobs.set(name, { session: better(chosen), plan });
        }
      }
    }
  }
  return { singletons, jobs };
}
