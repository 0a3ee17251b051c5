import { Program } from "../../support/program.ts";
import type { Build } from "../builds.ts";
import type { UpgradeEvent } from "./history.ts";

const REQUEST_TIMEOUT_MS = 120_000;

/** The processes of one upgrade, and their events. Disposal kills them. */
export class UpgradeProcesses implements AsyncDisposable {
  readonly events: (UpgradeEvent & { readonly from: Program })[] = [];
  readonly #labels: Map<Program, string> = new Map();

  /** Starts a program of this folder inside a build. */
  start({ name, command, folder }: Build, file: string, settings: object): Program {
    const path = `${folder}tests/released/upgrade/${file}`;
    const program: Program = new Program([...command, path, JSON.stringify(settings)], {
      cwd: folder,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      onLine: (line) => {
        const [, json] = /^event (.*)/.exec(line) ?? [];
        if (json !== undefined) this.events.push({ ...JSON.parse(json), from: program });
      },
    });
    this.#labels.set(program, `${file} of ${name}`);
    return program;
  }

  /** Each process's last log lines and last failed call, for the report of a failure. */
  describe(): string {
    return [...this.#labels].map(([program, label]) => {
      const failure = this.events.findLast(({ from, error }) => from === program && error);
      return `--- ${label}, pid ${program.pid}: ${failure?.error?.message ?? "no call failed"}\n` +
        program.err.slice(-600);
    }).join("\n");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#labels.keys()].map((program) => program.end()));
  }
}
