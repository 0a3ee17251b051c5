/**
 * A user's project in a temporary folder, with the packed package installed.
 *
 * @module
 */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { rootFolder } from "../runtimes.ts";
import { Program } from "../../tests/support/program.ts";

type Env = Readonly<Record<string, string>>;

const TIMEOUT_MS = 300_000;
/** The recipes whose libraries ask for Hono 4, and say how to install them beside Hono 5. */
const OVERRIDING_PAGES = ["guides/hono.md", "guides/adapters.md"];

/** The code block of a page that contains a string. */
export function codeBlock(page: string, containing: string): string {
  const text = readFileSync(`${rootFolder}docs/${page}`, "utf8");
  const block = [...text.matchAll(/^```.*\n([^]*?)^```/gm)].map(([, code]) => code!)
    .find((code) => code.includes(containing));
  if (block === undefined) throw new Error(`${page} has no code block with ${containing}`);
  return block;
}

/** Polls until a function returns a truthy value, ignoring its errors. @throws {Error} After two minutes. */
export async function until(condition: () => unknown): Promise<void> {
  let last: unknown;
  for (const untilMs = Date.now() + 120_000; Date.now() < untilMs; await sleep(200)) {
    try {
      if (await condition()) return;
    } catch (error) {
      last = error;
    }
  }
  throw new Error(`Timed out: ${condition}`, { cause: last });
}

/** Kills the processes that are still running when it is disposed. */
export class Project implements AsyncDisposable {
  readonly folder: string;
  readonly node: string;
  readonly tarball: string;
  readonly #programs: Program[] = [];

  constructor({ folder, node, tarball }: Pick<Project, "folder" | "node" | "tarball">) {
    this.folder = folder;
    this.node = node;
    this.tarball = tarball;
    const overrides = Object.assign(
      {},
      ...OVERRIDING_PAGES.map((page) => JSON.parse(codeBlock(page, '"overrides"')).overrides),
    );
    this.write("package.json", JSON.stringify({ overrides }));
    mkdirSync(`${folder}/.tmp`);
  }

  async install(tools: readonly string[]): Promise<void> {
    const hono = tools.some((tool) => tool.startsWith("hono@")) ? [] : ["hono@5"];
    await this.run(["npm", "install", "--no-audit", "--no-fund", this.tarball, ...hono, ...tools]);
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(`${this.folder}/${file}`), { recursive: true });
    writeFileSync(`${this.folder}/${file}`, text);
  }

  /** Saves the code blocks of a page that begin with a comment that names these files. */
  copy(page: string, ...files: readonly string[]): void {
    for (const file of files) this.write(file, codeBlock(page, `// ${file}\n`));
  }

  /** Saves programs from `tasks/testdata/`. */
  copyTestdata(...files: readonly string[]): void {
    for (const file of files) {
      this.write(file, readFileSync(`${rootFolder}tasks/testdata/${file}`, "utf8"));
    }
  }

  /** Starts a command in its own process group, with the project's executables on the path. */
  start(command: readonly string[], env: Env = {}): Program {
    const { folder, node } = this;
    const program = new Program(command, {
      cwd: folder,
      detached: true,
      timeoutMs: TIMEOUT_MS,
      env: {
        PATH: [
          ...node.includes("/") ? [dirname(node)] : [],
          `${folder}/node_modules/.bin`,
          process.env.PATH,
        ].join(":"),
        TMPDIR: `${folder}/.tmp`,
        XDG_STATE_HOME: `${folder}/.state`,
        NODE_ENV: undefined, // with "test", members save no data and ignore Vite's reloads
        NO_COLOR: "1",
        NEXT_TELEMETRY_DISABLED: "1",
        PM2_HOME: `${folder}/.pm2`,
        PM2_DISABLE_VERSION_CHECK: "true",
        ...env,
      },
    });
    program.stdin.end();
    this.#programs.push(program);
    return program;
  }

  /** Runs a command to its end. @returns Its output. @throws {Error} When it has another exit code. */
  async run(command: readonly string[], expected = 0, env: Env = {}): Promise<string> {
    const { code, output } = await this.start(command, env).ended;
    if (code === expected) return output;
    throw new Error(`${command.join(" ")} exited with ${code}:\n${output}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const program of this.#programs.filter(({ code }) => code === undefined)) {
      console.log(`A process was still running. It printed:\n${program.output.slice(-3_000)}`);
      await program.end();
    }
  }
}
