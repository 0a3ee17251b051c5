/**
 * Renders the results of a run.
 *
 * @module
 */
import { type PeerKind, versionOf } from "./kinds.ts";
import type { Scenario } from "./scenario.ts";

/** The outcome of a scenario. */
export interface Outcome {
  readonly scenario: Scenario;
  readonly passed: boolean;
  /** The result or the failure. It may have several lines. */
  readonly seen: string;
  readonly seconds: number;
}

/** The input of {@link report}. */
export interface Run {
  readonly outcomes: readonly Outcome[];
  readonly kinds: readonly PeerKind[];
  /** As it was typed, without paths. */
  readonly command: string;
}

function titleOf({ outcomes, kinds }: Run): string {
  const names = outcomes.map(({ scenario }) => scenario.name).sort();
  const subject = names.length > 3 ? `${names.length} scenarios` : names.join(", ");
  return `\n## ${subject}, with ${kinds.map(({ name }) => name).join(", ")}\n`;
}

/** The results, versions and machine as Markdown. */
export async function report(run: Run): Promise<string> {
  const passed = run.outcomes.filter((one) => one.passed).length;
  const versions = await Promise.all(
    run.kinds.map(async (kind) => `${kind.name}: ${await versionOf(kind)}`),
  );
  const rows = run.outcomes.map((one) =>
    `| ${one.scenario.name} | ${one.passed ? "passed" : "**failed**"} | ${
      one.seconds.toFixed(1)
    } s | ${one.seen.split("\n")[0]} |`
  );
  const more = run.outcomes.flatMap((one) => {
    const rest = one.seen.split("\n").slice(1).join("\n");
    return one.passed && rest !== "" ? [`\n### ${one.scenario.name}\n\n${rest}`] : [];
  });
  return `${titleOf(run)}
- ${new Date().toISOString().slice(0, 10)}: ${passed} passed, ${run.outcomes.length - passed} failed
- command: \`${run.command.trim()}\`
- peers: ${versions.join("; ")}
- machine: ${await machine()}

| scenario | result | time | seen |
| --- | --- | --- | --- |
${rows.join("\n")}
${more.join("\n")}`.trimEnd() + "\n";
}

async function machine(): Promise<string> {
  const cpu = /model name\s*: (.*)/.exec(await Deno.readTextFile("/proc/cpuinfo"))?.[1] ??
    "unknown";
  const memory = Math.round(Deno.systemMemoryInfo().total / 2 ** 30);
  return `${navigator.hardwareConcurrency} cores of ${cpu}, ${memory} GiB, Linux ${
    Deno.osRelease().split("-")[0]
  }`;
}
