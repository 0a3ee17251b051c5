import { Streams } from "../../kit/pure/prng.ts";

/** When a job runs, and what becomes of runs that cannot. */
export interface Plan {
  readonly cron: string;
  readonly timeZone: string;
  readonly missed: "latest" | "skip";
  readonly retry: boolean;
}

/** What a member is ready to run. */
export type Declaration =
  | { readonly kind: "duty"; readonly name: string }
  | { readonly kind: "job"; readonly name: string; readonly plan: Plan };

/** Who is to run a job, and by which plan. */
export interface Assignment {
  readonly session: number;
  readonly plan: Plan;
}

/** Who is to run what, by name. */
export interface Assignments {
  readonly duties: ReadonlyMap<string, number>;
  readonly jobs: ReadonlyMap<string, Assignment>;
}

/** Whether two plans have the same expression and time zone. */
export function isSameSchedule(a: Plan, b: Plan): boolean {
  return a.cron === b.cron && a.timeZone === b.timeZone;
}

/**
 * Gives each name to a session that declared it: to the leader's own, else by rendezvous hashing. Where plans differ, as during a deploy,
 * that of the youngest session counts, and only sessions that declared its schedule are candidates.
 */
export function assign(
  declared: readonly (readonly [session: number, declarations: readonly Declaration[]])[],
  own: number,
): Assignments {
  const duties = new Map<string, number>();
  const jobs = new Map<string, Assignment>();
  for (const [session, declarations] of declared.toSorted(([a], [b]) => b - a)) {
    for (const declaration of declarations) {
      const { name } = declaration;
      const score = (one: number) => one === own ? 1 : new Streams(one).named(name)();
      const better = (other = session) =>
        other !== session && score(other) > score(session) ? other : session;
      if (declaration.kind === "duty") duties.set(name, better(duties.get(name)));
      else {
        const { plan = declaration.plan, session: chosen } = jobs.get(name) ?? {};
        if (isSameSchedule(plan, declaration.plan)) {
          jobs.set(name, { session: better(chosen), plan });
        }
      }
    }
  }
  return { duties, jobs };
}
