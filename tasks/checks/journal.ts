import { createHash } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { rootFolder } from "../runtimes.ts";
import type { JobResult } from "./job.ts";
import type { Plan } from "./plans.ts";

/** The results and logs of the runs of one plan on one version of the sources, or for one release. */
export class Journal {
  readonly folder: string;
  /** If set, results that depend on other Markdown do not count. */
  readonly markdownDigest: string | undefined;
  readonly #file: string;
  readonly #results: Map<string, JobResult> = new Map();

  /** Opens the journal in `.runtimes/checks/`. */
  static of(plan: string, version: string, markdownDigest?: string): Journal {
    return new Journal(`${rootFolder}.runtimes/checks/${plan}-${version}`, markdownDigest);
  }

  constructor(folder: string, markdownDigest?: string) {
    this.markdownDigest = markdownDigest;
    this.folder = folder;
    this.#file = `${folder}/results.jsonl`;
    mkdirSync(folder, { recursive: true });
    for (const line of existsSync(this.#file) ? readFileSync(this.#file, "utf8").split("\n") : []) {
      try {
        const result: JobResult = JSON.parse(line);
        if (markdownDigest && result.markdownDigest && result.markdownDigest !== markdownDigest) {
          continue;
        }
        this.#results.set(result.name, result);
      } catch {
        // An interrupted write left a partial line, so that job runs again.
      }
    }
  }

  /** The job's latest result. */
  resultOf(name: string): JobResult | undefined {
    return this.#results.get(name);
  }

  hasPassed(name: string): boolean {
    return this.resultOf(name)?.failed === 0;
  }

  hasPassedAll(plan: Plan): boolean {
    return Object.values(plan).flat().every(({ name }) => this.hasPassed(name));
  }

  append(result: JobResult): void {
    this.#results.set(result.name, result);
    appendFileSync(this.#file, `\n${JSON.stringify(result)}`);
  }

  /** Takes another journal's passes of jobs that have not run here. A job that skipped anything must still run. */
  adopt(other: Journal): void {
    for (const result of other.#results.values()) {
      const { name, failed, skipped, notices } = result;
      if (!this.#results.has(name) && failed + skipped + notices.length === 0) this.append(result);
    }
  }

  /** Replaces all results by another journal's passes of a plan's jobs. */
  replaceByPasses(other: Journal, plan: Plan): void {
    this.#results.clear();
    writeFileSync(this.#file, "");
    for (const { name } of Object.values(plan).flat()) {
      if (other.hasPassed(name)) this.append(other.resultOf(name)!);
    }
  }

  logFileOf(name: string): string {
    const words = name.replace(/^deno task /, "").replace(/\W+/g, "-").slice(0, 100);
    return `${this.folder}/${words}-${
      createHash("sha256").update(name).digest("hex").slice(0, 6)
    }.log`;
  }
}
