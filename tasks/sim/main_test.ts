// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { spawnSync } from "node:child_process";
import { appendFile, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { replayCommand } from "../../sim/campaign/campaign.ts";
import { needs } from "../../tests/_needs.ts";
import { type Job, regression } from "./jobs.ts";
import { resumeJobs } from "./resume.ts";
import { runJobs } from "./pool.ts";

const program = fileURLToPath(new URL("./main.ts", import.meta.url));
const flags = "Deno" in globalThis ? ["run", "-A", "--no-check"] : [];

function sim(
  ...args: readonly string[]
): { readonly status: number | null; readonly text: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, [...flags, program, ...args], {
    encoding: "utf8",
    env: { ...process.env, NO_COLOR: "1" },
  });
  return { status, text: stdout + stderr };
}

describe("deno task sim", needs("read", "run", "env"), () => {
  it("reports a usage error in one line and exits with 2", { timeout: 60_000 }, () => {
    for (
      const args of [
        ["--seeds", "0"],
        ["--nodes", "0"],
        ["--replay", "--keep-nodes", "0"],
        ["--from", String(Number.MAX_SAFE_INTEGER)],
        ["--replay", "--regression", "--entry", "999"],
        // Flags that would be ignored, or that conflict.
        ["--only", "3"],
        ["--seed", "5", "--seeds", "2"],
        ["--planted", "--replay"],
        ["--nodes", "3", "--most-nodes", "5"],
      ]
    ) {
      const { status, text } = sim(...args);
      assertEquals([status, text.trim().split("\n").length], [2, 1], `${args}: ${text}`);
      assert(/^Cannot simulate as /.test(text), text);
    }
  });

  it("exits with 6 when the simulator itself fails", {
    timeout: 60_000,
  }, () => {
    const { status, text } = sim("--seeds", "1", "--nodes", "3", "--json", join(program, "x"));
    assertEquals(status, 6, text);
  });

  it("accepts the replay commands printed for failures", { timeout: 60_000 }, async () => {
    const [found] = await regression("swim");
    const options = { nodes: 3, only: [], quietAtMs: 8000 };
    const commands = [
      replayCommand({ protocol: "raft", seed: 4, requestedNodes: 5 }, options),
      replayCommand(found!, options, " --regression --entry 1"),
    ];
    for (const command of commands) {
      const { status, text } = sim(...command.replace("deno task sim ", "").split(" "));
      assertEquals(status, 0, `${command}: ${text}`);
    }
  });

  it("prints the configuration of each seed", { timeout: 60_000 }, () => {
    const { status, text } = sim("--from", "4", "--seeds", "2", "--nodes", "3", "--workers", "1");
    assertEquals(status, 0, text);
    assertEquals(
      [...text.matchAll(/^seed=(\d+) protocol=swim nodes=3 preset=/gm)].map(([, seed]) => seed),
      ["4", "5"],
    );
  });
});

describe("runJobs()", needs("read", "run", "env"), () => {
  it("gives the same results and output order with multiple threads", {
    timeout: 60_000,
  }, async () => {
    const seeds = (from: number, nodes: number): Job => ({
      kind: "seeds",
      protocol: "swim",
      announced: true,
      from,
      count: 1,
      nodes,
    });
    const jobs = [seeds(1, 12), seeds(2, 3), seeds(3, 3)];
    const runs = [];
    for (const workers of [1, 2]) {
      const lines: string[] = [];
      const done = await runJobs(jobs, { workers, log: (line) => void lines.push(line) });
      runs.push({ lines, results: done.map(({ campaign }) => campaign) });
    }
    assertEquals(runs[0]!.lines.length, 3);
    assertEquals(runs[1], runs[0]);
  });
});

describe("resumeJobs()", needs("read", "write", "run", "env"), () => {
  it("resumes a campaign with the same outcome as an uninterrupted run", {
    timeout: 60_000,
  }, async () => {
    const job = (from: number): Job => ({
      kind: "seeds",
      protocol: "swim",
      announced: false,
      from,
      count: 1,
      nodes: 3,
    });
    const folder = await mkdtemp(join(tmpdir(), "sim-"));
    try {
      const file = join(folder, "kept");
      const played = async (...jobs: readonly Job[]) => {
        const lines: string[] = [];
        const done = await resumeJobs(jobs, {
          file,
          workers: 1,
          log: (line) => void lines.push(line),
        });
        return { lines, done };
      };
      const first = await played(job(1));
      // As when the process was killed in the middle of a line.
      await appendFile(file, (await readFile(file, "utf8")).slice(0, -9));
      const both = await played(job(1), job(2));
      const again = await played(job(1), job(2));
      assertEquals(first.lines, []);
      assertEquals(both.lines, ["resumed: 1 of 2 jobs"]);
      assertEquals(again.lines, ["resumed: 2 of 2 jobs"]);
      assertEquals(both.done[0], first.done[0]);
      assertEquals(again.done, both.done);
      const atOnce = await runJobs([job(1), job(2)], { workers: 1 });
      assertEquals(
        both.done.map(({ campaign }) => campaign),
        atOnce.map(({ campaign }) => campaign),
      );
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});
