import { Cron, CronPattern } from "croner";
import { misuse } from "../../../../kit/pure/options.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { fieldsOf } from "../core/cron_syntax.ts";
import type { Plan } from "../core/declarations.ts";
import type { Schedule } from "../core/schedule.ts";

const ACTION = "schedule a job";
const schedules = new WeakMap<Plan, Schedule>();
/** By the year field of the expression. */
const yearTables = new Map<string, number[]>();
const MAX_YEAR_TABLES = 64;

/** Parses a plan. @throws {TypeError} When its expression or time zone is invalid. */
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
    const pattern = new CronPattern(cron.trim()); // `Cron` would take a date, too
    const zone = isUtc ? { utcOffset: 0 } : { timezone: timeZone };
    const parsed = new Cron(withListedTimes(pattern), { ...zone, fixedTimeRule: "no-wildcard" });
    shareYearTable(parsed);
    return (afterMs) => parsed.nextRun(new Date(afterMs))?.getTime() ?? Infinity;
  } catch (cause) {
    const problem = (cause as Error).message.replace(/^CronPattern: /, "");
    const rule = `'cron' must be an expression such as "30 2 * * *" (${problem})`;
    throw new TypeError(misuse(ACTION, rule, cron), { cause });
  }
}

/**
 * Croner gives each pattern a table of 10,000 years, which takes 80 kB and never changes. It has no
 * option to share it, so this uses a private field, and does nothing if that field is missing.
 */
function shareYearTable(cron: Cron): void {
  const pattern = (cron as unknown as { _states?: { pattern?: unknown } })._states?.pattern;
  if (!(pattern instanceof CronPattern)) return;
  const years = fieldsOf(pattern.pattern)[6] ?? "*";
  pattern.year = yearTables.get(years) ?? pattern.year;
  trimOldest(yearTables.set(years, pattern.year), MAX_YEAR_TABLES);
}

/** Lists the values of time fields without a wildcard: at a time change croner would treat `2-14/12` as an interval, unlike `2,14`. */
function withListedTimes({ pattern, second, minute, hour }: CronPattern): string {
  const fields = fieldsOf(pattern);
  const times = fields.length === 5 ? [minute, hour] : [second, minute, hour];
  return fields.map((field, index) => {
    const matches = times[index];
    if (matches === undefined || /[*?]/.test(field)) return field;
    return matches.includes(0) ? [...matches.keys()].filter((value) => matches[value]).join() : "*";
  }).join(" ");
}
