/**
 * Keeps Node's preloads out of the engine's thread. A worker would run each of them again, and many
 * can run only once in a process, such as one that opens a port. Deno and Bun do not repeat theirs.
 *
 * @module
 */

/** One of Node's options, with its value if that is a separate argument. */
export type Flag = readonly string[];

const PRELOAD = /^(--import|--require|-r)(=|$)/;
/** Yarn's resolver, which even a bundled engine needs for the packages that it imports later. */
const YARN_PNP = /\.pnp\.c?js$/;
/** These describe the main program, and would fail an entry file. */
const MAIN_ONLY = /^(--input-type|--eval|--print|-e|-p|-pe)(=|$)/;

/**
 * The options to try in turn, until the engine's file loads. Nothing tells a preload that installs a
 * module loader from any other, so they have no preload at first, then each alone, and then all.
 *
 * @returns An empty list if the thread can inherit the options.
 */
export function flagSets(
  execArgv: readonly string[],
  nodeOptions: string = "",
): readonly (readonly Flag[])[] {
  const all = [...flagsOf(splitNodeOptions(nodeOptions)), ...flagsOf(execArgv)];
  const flags = all.filter(([name]) => !MAIN_ONLY.test(name!));
  const preloads = flags.filter((flag) => PRELOAD.test(flag[0]!) && !YARN_PNP.test(flag.at(-1)!));
  if (preloads.length === 0 && flags.length === all.length) return [];
  const only = (kept?: Flag) => flags.filter((flag) => flag === kept || !preloads.includes(flag));
  return [only(), ...preloads.map(only), ...(preloads.length > 1 ? [flags] : [])];
}

/** Removes the options that `ERR_WORKER_INVALID_EXEC_ARGV` lists, which apply to the whole process anyway. */
export function withoutRefused(flags: readonly Flag[], message: string): readonly Flag[] {
  const refused = `, ${message.slice(message.indexOf(": ") + 2)}, `;
  return flags.filter(([name]) => !refused.includes(`, ${name}, `));
}

function flagsOf(args: readonly string[]): readonly Flag[] {
  const flags: string[][] = [];
  for (const arg of args) {
    if (arg.startsWith("-")) flags.push([arg]);
    else flags.at(-1)?.push(arg);
  }
  return flags;
}

/** Spaces separate the arguments, except within double quotes, where a backslash escapes. */
function splitNodeOptions(text: string): readonly string[] {
  return (text.match(/(?:"(?:\\.|[^"\\])*"|[^ "])+/g) ?? []).map((arg) =>
    arg.replace(/"((?:\\.|[^"\\])*)"/g, (_, quoted: string) => quoted.replace(/\\(.)/g, "$1"))
  );
}
