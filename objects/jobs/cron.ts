import { Cron, CronPattern } from "croner";
import { misuse } from "../../kit/pure/options.ts";
import type { Plan } from "./core/declarations.ts";
import type { Schedule } from "./core/schedule.ts";

const ACTION = "schedule a job";
const schedules = new WeakMap<Plan, Schedule>();

/** The instants of a plan. @throws {TypeError} When its expression or its time zone is none. */
export function scheduleOf(plan: Plan): Schedule {
  let schedule = schedules.get(plan);
  if (schedule === undefined) schedules.set(plan, schedule = parse(plan));
  return schedule;
}

function parse({ cron, timeZone }: Plan): Schedule {
  const isUtc = timeZone === "UTC"; // needs no tables of time zones, which take long to load
  try {
    if (!isUtc) new Intl.DateTimeFormat("en", { timeZone });
  } catch (cause) {
    const rule = "'timeZone' must be a name such as Europe/Berlin";
    throw new TypeError(misuse(ACTION, rule, timeZone), { cause });
  }
  try {
    new CronPattern(cron.trim()); // `Cron` would take a date, too
    const parsed = new Cron(cron.trim(), isUtc ? { utcOffset: 0 } : { timezone: timeZone });
    return (afterMs) => parsed.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
  } catch (cause) {
    const problem = (cause as Error).message.replace(/^CronPattern: /, "");
    const rule = `'cron' must be an expression such as "30 2 * * *" (${problem})`;
    throw new TypeError(misuse(ACTION, rule, cron), { cause });
  }
}
