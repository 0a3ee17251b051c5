// @ts-nocheck: test code
/** Child processes that lock a directory until they are killed. */
import { spawnSync } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { Program } from "../../tests/support/program.ts";

const main = fileURLToPath(new URL("./testdata/hold_main.ts", import.meta.url));
const isDeno = "Deno" in globalThis;

/**
 * A process's isolation: `inside` prefixes its command, and `permissions` are its Deno permissions.
 */
export interface Isolation {
  readonly inside?: readonly string[];
  readonly permissions?: (directory: string) => readonly string[];
  /** Whether the process spawns a child that outlives it. */
  readonly parent?: boolean;
}

/** Runs a process as PID 1 of a new PID namespace, as in a container. */
const container = ["unshare", "-Urpf", "--mount-proc", "--kill-child"];

/** The isolation modes available on this machine and runtime. */
export const isolations: ReadonlyMap<string, Isolation> = new Map<string, Isolation>([
  ["without isolation", {}],
  ["with a child that outlives it", { parent: true }],
  ...isDeno
    ? [
      ["with permissions for the directory only", {
        permissions: (directory: string) => [
          `--allow-read=${directory}`,
          `--allow-write=${directory}`,
        ],
      }] as const,
    ]
    : [],
  ...spawnSync(container[0]!, [...container.slice(1), "true"]).status === 0
    ? [["as PID 1 of a container", { inside: container }] as const]
    : [],
]);

/** A process that tries to lock the directory. */
export class Holder extends Program {
  /** The result of opening the directory: `open` or the error. */
  readonly openResult: Promise<string>;

  constructor(directory: string, { inside = [], permissions = () => ["-A"], parent }: Isolation) {
    super([
      ...inside,
      process.execPath,
      ...isDeno ? ["run", "--no-check", "--no-prompt", "--quiet", ...permissions(directory)] : [],
      main,
      directory,
      ...parent ? ["parent"] : [],
    ], { echoErrors: true });
    this.openResult = this.waitFor("it opens the log", () => /.+(?=\n)/.exec(this.out)?.[0]).catch(
      () => "it printed no result",
    );
  }
}
