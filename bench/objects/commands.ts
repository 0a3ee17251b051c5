import process from "node:process";
import { createInterface } from "node:readline";
import { ANSWER, type Usage } from "../../tests/support/program.ts";

function usage(): Usage {
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1_000, rssBytes: process.memoryUsage().rss };
}

/** Bytes of heap and buffers that are in use after a collection. */
function liveBytes(): number {
  const { gc } = globalThis as unknown as { gc(): void };
  gc();
  gc(); // buffers are given back one collection later
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** Answers `Program.call()`, and ends this process with the one that started it. */
export function serveCommands(own: Record<string, (...args: never[]) => unknown>): void {
  const commands: typeof own = { usage, liveBytes, ...own };
  const lines = createInterface({ input: process.stdin }).on("close", () => process.exit());
  lines.on("line", async (line) => {
    const { id, command, args } = JSON.parse(line);
    const answer = await Promise.resolve().then(() => commands[command]!(...args as never[]))
      .then((value) => ({ id, value }), (error) => ({ id, error: `${error?.stack ?? error}` }));
    process.stdout.write(`${ANSWER}${JSON.stringify(answer)}\n`);
  });
}
