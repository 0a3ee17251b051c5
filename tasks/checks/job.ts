import type { RuntimeName } from "../runtimes.ts";
import type { Counts } from "../test_runners.ts";

/**
 * The way in which a job shares the processors.
 *
 * - `exclusive`: has deadlines in real time and needs all cores.
 * - `realtime`: has deadlines in real time and mostly waits.
 * - `compute`: a test in virtual time. It must not starve, as its runner has timeouts.
 * - `background`: has no deadline, and uses only idle time.
 */
export type Lane = "exclusive" | "realtime" | "compute" | "background";

/** One process of a run. */
export interface Job {
  /** The shell command that runs this job alone. */
  readonly name: string;
  readonly lane: Lane;
  readonly timeoutMs: number;
  /** Runs these files directly instead of the command, which saves two processes. */
  readonly test?: { readonly runtime: RuntimeName; readonly files: readonly string[] };
  /** Needs a package registry, so it runs outside the network namespaces. */
  readonly online?: boolean;
  /** The name of a job that must end first, if it is part of the run. */
  readonly after?: string;
  /** Its pass in CI outlasts an edit of Markdown files. */
  readonly ignoresMarkdown?: boolean;
}

/** The outcome of a job. */
export interface JobResult extends Counts {
  readonly name: string;
  readonly wallMs: number;
  /** Includes the child processes that the job waited for. */
  readonly cpuMs: number;
  /** The lines of its output that begin with `SKIPPED`. */
  readonly notices: readonly string[];
  /** The sources on which it ran. */
  readonly revision?: string;
  /** A hash of the Markdown files, if the result depends on them. */
  readonly markdownDigest?: string | undefined;
}
