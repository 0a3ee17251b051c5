import { misuse } from "../../kit/pure/options.ts";
import { packages, runtime } from "../../tasks/runtimes.ts";
import { usage } from "../../tasks/usage.ts";

/** The parts that a command line names, or all. */
export function chosen<T>(
  action: string,
  names: readonly string[],
  parts: Readonly<Record<string, T>>,
): readonly (readonly [name: string, part: T])[] {
  const known = Object.keys(parts);
  return (names.length === 0 ? known : names).map((name) =>
    known.includes(name)
      ? [name, parts[name]!]
      : usage(misuse(action, `each name must be one of ${known.join(", ")}`, name))
  );
}

/** The path of a runtime, with the packages that it needs. */
export async function runtimeNamed(action: string, name: string): Promise<string> {
  if (name !== "bun" && name !== "node" && name !== "deno") {
    return usage(misuse(action, "'runtime' must be bun, node or deno", name));
  }
  if (name !== "deno") await packages();
  return await runtime(name);
}
