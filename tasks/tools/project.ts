/**
 * A user's project in a temporary folder, with the packed package installed.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { rootFolder } from "../runtimes.ts";

type Env = Readonly<Record<string, string>>;

/** A process that leads a process group of its own. */
export interface Running {
  readonly pid: number;
  /** Its standard output and error so far. */
  output: string;
  /** Its exit code; `null` after a signal. */
  readonly ended: Promise<number | null>;
}

const TIMEOUT_MS = 300_000;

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
  readonly #running = new Set<Running>();

  constructor({ folder, node, tarball }: Pick<Project, "folder" | "node" | "tarball">) {
    this.folder = folder;
    this.node = node;
    this.tarball = tarball;
    this.write("package.json", "{}");
    mkdirSync(`${folder}/.tmp`);
  }

  async install(tools: readonly string[]): Promise<void> {
    await this.run(["npm", "install", "--no-audit", "--no-fund", this.tarball, "hono@4", ...tools]);
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(`${this.folder}/${file}`), { recursive: true });
    writeFileSync(`${this.folder}/${file}`, text);
  }

  /** Saves the code blocks of a page that begin with a comment that names these files. */
  copy(page: string, ...files: readonly string[]): void {
    for (const file of files) this.write(file, codeBlock(page, `// ${file}\n`));
  }

  /** Starts a command. The project's own programs are on the path. */
  start([command, ...args]: readonly string[], env: Env = {}): Running {
    const { folder, node } = this;
    const child = spawn(command!, args, {
      cwd: folder,
      detached: true,
      stdio: ["ignore", "pipe", "pipe"],
      env: {
        ...process.env,
        PATH: [
          ...node.includes("/") ? [dirname(node)] : [],
          `${folder}/node_modules/.bin`,
          process.env.PATH,
        ].join(":"),
        TMPDIR: `${folder}/.tmp`,
        NO_COLOR: "1",
        NEXT_TELEMETRY_DISABLED: "1",
        PM2_HOME: `${folder}/.pm2`,
        PM2_DISABLE_VERSION_CHECK: "true",
        ...env,
      },
    });
    const timer = setTimeout(() => process.kill(-child.pid!, "SIGKILL"), TIMEOUT_MS);
    const ended = once(child, "close").then(([code]) => code).finally(() => {
      clearTimeout(timer);
      this.#running.delete(running);
    });
    const running: Running = { pid: child.pid!, output: "", ended };
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (text) => running.output += text);
    }
    this.#running.add(running);
    return running;
  }

  /** Runs a command to its end. @returns Its output. @throws {Error} When it has another exit code. */
  async run(command: readonly string[], expected = 0): Promise<string> {
    const running = this.start(command);
    const code = await running.ended;
    if (code === expected) return running.output;
    throw new Error(`${command.join(" ")} exited with ${code}:\n${running.output}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { pid, ended, output } of [...this.#running]) {
      console.log(`A process was still running. It printed:\n${output.slice(-3_000)}`);
      process.kill(-pid, "SIGKILL");
      await ended;
    }
  }
}
