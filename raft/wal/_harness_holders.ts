/** Processes that hold a directory, to be killed. */
import { spawnSync } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { Program } from "../../tests/support/program.ts";

const main = fileURLToPath(new URL("./testdata/hold_main.ts", import.meta.url));
const isDeno = "Deno" in globalThis;

/**
 * A process's isolation: `inside` prefixes its command, and `permissions` are its Deno permissions.
 */
export interface Sight {
  readonly inside?: readonly string[];
  readonly permissions?: (directory: string) => readonly string[];
  /** Whether it has a child, which outlives it. */
  readonly parent?: boolean;
}

/** A process number 1 of its own, as in a container, which sees no other. */
const container = ["unshare", "-Urpf", "--mount-proc", "--kill-child"];

/** The isolation modes available on this machine and runtime. */
export const sights: ReadonlyMap<string, Sight> = new Map<string, Sight>([
  ["that sees the others", {}],
  ["with a child that outlives it", { parent: true }],
  ...isDeno
    ? [
      ["that may only read and write the directory", {
        permissions: (directory: string) => [
          `--allow-read=${directory}`,
          `--allow-write=${directory}`,
        ],
      }] as const,
    ]
    : [],
  ...spawnSync(container[0]!, [...container.slice(1), "true"]).status === 0
    ? [["that is number 1 of a container", { inside: container }] as const]
    : [],
]);

/** One process. */
export class Holder extends Program {
  /** The result of opening the directory: `open` or the error. */
  readonly answer: Promise<string>;

  constructor(directory: string, { inside = [], permissions = () => ["-A"], parent }: Sight) {
    super([
      ...inside,
      process.execPath,
      ...isDeno ? ["run", "--no-check", "--no-prompt", "--quiet", ...permissions(directory)] : [],
      main,
      directory,
      ...parent ? ["parent"] : [],
    ], { echoErrors: true });
    this.answer = this.waitFor("it opens the log", () => /.+(?=\n)/.exec(this.out)?.[0]).catch(() =>
      "it printed no result"
    );
  }
}
