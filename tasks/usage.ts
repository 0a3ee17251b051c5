/**
 * Command-line handling for tasks. A usage error prints one line and exits with 2; `--help` prints
 * the task's description and exits with 0.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import process from "node:process";

/**
 * With `--help` or `-h`, prints the first comment of the module at `url`, and exits.
 *
 * @param family Also lists the tasks named `family:…`.
 */
export function help(url: string, family?: string): void {
  if (!process.argv.slice(2).some((arg) => arg === "--help" || arg === "-h")) return;
  console.log(descriptionOf(readFileSync(new URL(url), "utf8")));
  if (family !== undefined) {
    console.log("\nRelated tasks, each with its own --help:");
    for (const name of tasksOf(family)) console.log(`  deno task ${name}`);
  }
  process.exit(0);
}

/** The tasks named `family:…`, sorted. */
export function tasksOf(family: string): string[] {
  const { tasks } = JSON.parse(readFileSync(new URL("../deno.json", import.meta.url), "utf8"));
  return Object.keys(tasks).filter((name) => name.startsWith(`${family}:`)).sort();
}

/** Extracts a module's leading doc comment. */
export function descriptionOf(source: string): string {
  const [, comment = ""] = /^(?:\/\/[^\n]*\n)*\/\*\*(.*?)\*\//s.exec(source) ?? [];
  return comment.replace(/^[ \t]*\* ?/gm, "").replace(/^@module$/m, "").trim();
}

/** Reports a usage error and exits. */
export function usage(message: string): never {
  console.error(message);
  process.exit(2);
}

/** Runs a parser such as `parseArgs`, and reports its exception as a usage error. */
export function parseOrExit<T>(action: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    // The second sentence only explains how to pass a file name that begins with a dash.
    const [problem] = (error as Error).message.split(". ");
    return usage(`Cannot ${action} as the command line is invalid: ${problem}`);
  }
}

/** Parses a flag's value as an integer of at least `min`, or reports a usage error. */
export function integerFlag(action: string, name: string, text: string, min = 0): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(value) && value >= min) return value;
  return usage(
    `Cannot ${action} as '${name}' must be an integer of at least ${min}: current value is ${
      JSON.stringify(text)
    }`,
  );
}

/** Returns an argument if it is one of `choices`, or reports a usage error. */
export function choice<T extends string>(
  action: string,
  name: string,
  text: string,
  choices: readonly T[],
): T {
  return choices.find((one) => one === text) ??
    usage(
      `Cannot ${action} as '${name}' must be one of ${
        choices.join(", ")
      }: current value is ${text}`,
    );
}
