import { commandOf, RUNTIMES } from "../tasks/runtimes.ts";

/** The command that runs a source file, for each runtime. */
export const commands: ReadonlyMap<string, () => Promise<readonly string[]>> = new Map(
  RUNTIMES.map((name) => [name, () => commandOf(name)]),
);

/** The same command for a file that imports the built package. */
export function forInstalled(command: readonly string[]): readonly string[] {
  return command.filter((word) => word !== "--conditions=source");
}
