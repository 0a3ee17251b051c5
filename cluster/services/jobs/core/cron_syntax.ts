/**
 * Translates cron dialects to the syntax that every released member parses, and detects ambiguous schedules. This happens where a job is
 * declared: a leader must still run whatever an earlier release has stored.
 *
 * @module
 */
import type { Plan } from "./declarations.ts";

interface Field {
  readonly min: number;
  readonly max: number;
  /** Names of the values, from `min` on. */
  readonly names?: readonly string[];
}

const MONTHS =
  "january february march april may june july august september october november december";
const WEEKDAYS = "sunday monday tuesday wednesday thursday friday saturday";
const WEEKDAY: Field = { min: 0, max: 6, names: WEEKDAYS.split(" ") };
const YEAR: Field = { min: 1, max: 9_999 };
/** From the second to the year. */
const FIELDS: readonly Field[] = [
  { min: 0, max: 59 },
  { min: 0, max: 59 },
  { min: 0, max: 23 },
  { min: 1, max: 31 },
  { min: 1, max: 12, names: MONTHS.split(" ") },
  WEEKDAY,
  YEAR,
];

/** Abbreviations with several meanings, of which ICU silently picks one. */
const AMBIGUOUS_ZONES: ReadonlyMap<string, string> = new Map([
  ["ACT", "America/Rio_Branco or Australia/Darwin"],
  ["ART", "America/Argentina/Buenos_Aires or Africa/Cairo"],
  ["AST", "America/Halifax, Asia/Riyadh or America/Anchorage"],
  ["BST", "Europe/London or Asia/Dhaka"],
  ["CST", "America/Chicago or Asia/Shanghai"],
  ["ECT", "America/Guayaquil or Europe/Paris"],
  ["IST", "Asia/Kolkata, Europe/Dublin or Asia/Jerusalem"],
  ["MIT", "Pacific/Marquesas or Pacific/Apia"],
  ["NST", "America/St_Johns or Pacific/Auckland"],
  ["SST", "Pacific/Pago_Pago, Asia/Singapore or Pacific/Guadalcanal"],
]);

/** The expression in croner's strict syntax. One that already has it is unchanged, as members compare schedules as strings. */
export function normalizeCron(cron: string): string {
  const text = cron.replace(/^\s*(["'`])(.*)\1\s*$/, "$2").replaceAll("\u2013", "-")
    .replace(/,\s+/g, ",");
  let index = fieldsOf(text).length === 5 ? 1 : 0;
  return text.replace(/\S+/g, (list) => {
    const field = FIELDS[index++];
    return field ? list.split(",").map((item) => normalizeItem(item, field)).join() : list;
  });
}

/** The rule that an expression from another scheduler breaks, with the remedy. */
export function cronProblem(cron: string): string | undefined {
  if (/^\s*(CRON_)?TZ=/i.test(cron)) return "'cron' must not name a zone (use 'timeZone')";
  const fields = fieldsOf(cron.replace(/^\s*cron\((.*)\)\s*$/i, "$1"));
  const [, , day, , weekday, year] = fields;
  if (fields.length !== 6 || (day !== "?" && weekday !== "?" && !/^\d{4}/.test(year!))) return;
  return "six fields in 'cron' must begin with the second, and these end with the year as in AWS " +
    "(remove the last field, and write weekdays as names)";
}

/** The rule that an ambiguous time zone breaks, with the remedy. */
export function zoneProblem(timeZone: string): string | undefined {
  const meanings = AMBIGUOUS_ZONES.get(timeZone.toUpperCase());
  return meanings && `'timeZone' must not be an ambiguous abbreviation (use ${meanings})`;
}

/** Warnings about a valid schedule that is often meant differently. */
export function scheduleWarnings({ cron, timeZone }: Plan): readonly string[] {
  const warnings: string[] = [];
  const [, , , day, , weekday = ""] = fieldsOf(cron);
  if (day === "?" && /(^|[,-])[1-7]/.test(weekday)) {
    warnings.push("in a job's schedule weekday 1 is Monday, but in Quartz it is Sunday: use names");
  }
  if (/^[EM]ST$/i.test(timeZone)) {
    warnings.push("a job's time zone has no summer time: use a name such as America/New_York");
  }
  return warnings;
}

/** The fields of an expression. */
export function fieldsOf(cron: string): readonly string[] {
  return cron.trim().split(/\s+/);
}

function normalizeItem(written: string, field: Field): string {
  const { min, max } = field;
  const item = written.replace(
    /[a-z]{4,}/gi,
    (word) => Number.isNaN(valueOf(word, field)) ? word : word.slice(0, 3),
  );
  const [, start, step] = /^(\w*)\/(\d+)$/.exec(item) ?? [];
  if (start !== undefined) {
    const isWholeRange = start === "" || (min === 0 && valueOf(start, field) === 0);
    return `${isWholeRange ? "*" : `${start}-${max}`}/${step}`;
  }
  const [, from = "", to = ""] = /^(\w+)-(\w+)$/.exec(item) ?? [];
  const wraps = field !== YEAR && valueOf(from, field) > valueOf(to, field) && !/^sun$/i.test(to);
  return wraps ? `${from}-${field === WEEKDAY ? 7 : max},${min}-${to}` : item;
}

/** `NaN` for what is neither a number nor at least three letters of a name. */
function valueOf(word: string, { min, names = [] }: Field): number {
  if (/^\d+$/.test(word)) return Number(word);
  const index = names.findIndex((name) => name.startsWith(word.toLowerCase()));
  return index === -1 || word.length < 3 ? NaN : min + index;
}
