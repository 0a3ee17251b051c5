import { fromSource, runtime } from "../tasks/runtimes.ts";
import { thisRuntime } from "../tests/support/program.ts";

/** The command that runs a source file, for each runtime. */
export const commands: ReadonlyMap<string, () => Promise<readonly string[]> | readonly string[]> =
  new Map<string, () => Promise<readonly string[]> | readonly string[]>([
    ["node", fromSource],
    ["bun", async () => [await runtime("bun")]],
    ["deno", thisRuntime],
  ]);

/** The same command for a file that imports the built package. */
export function forInstalled(command: readonly string[]): readonly string[] {
  return command.filter((word) => word !== "--conditions=source");
}
