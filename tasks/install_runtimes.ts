/**
 * The part of `install:check` that compares each machine's runtime packages with the registry.
 *
 * @module
 */
import type { Steps } from "./install_hosts.ts";
import { MACHINES, runtimePackages } from "./runtime_packages.ts";
import { rootFolder } from "./runtimes.ts";

function containing(parts: readonly string[]): RegExp {
  return new RegExp(`^${parts.map((part) => `(?=[^]*"${part}")`).join("")}`);
}

/** The packages `deno` and `bun` list those of all machines. Node has no such list. */
export async function withRuntimePackages({ step }: Pick<Steps, "step">): Promise<void> {
  const view = (specifier: string, fields: readonly string[], expected: readonly string[]) =>
    step(
      `the registry's ${specifier}`,
      ["npm", "view", "--json", specifier, ...fields],
      rootFolder,
      containing(expected),
    );
  for (const runtime of ["deno", "bun"] as const) {
    const all = MACHINES.flatMap((machine) => runtimePackages(runtime, machine));
    await view(
      `${runtime}@${all[0]!.major}`,
      ["optionalDependencies"],
      all.map(({ name }) => name),
    );
  }
  for (const machine of MACHINES) {
    for (const { name, major, executable } of runtimePackages("node", machine)) {
      await view(
        `${name}@${major}`,
        ["os", "cpu", "bin"],
        [machine.platform, machine.arch, executable],
      );
    }
  }
}
