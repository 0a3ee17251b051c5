/**
 * The user's terminal, in which `docker compose` reaches only the check's engines.
 *
 * @module
 */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import process from "node:process";
import { Program } from "../../tests/support/program.ts";
import { BASE_IMAGE } from "./base_image.ts";
import { socketOf } from "./engine.ts";
import { type Heading, scriptOf } from "./page.ts";

const TIMEOUT_MS = 300_000;

/** Runs commands in the folder `shop`, and records them in `terminal.log`. */
export class Terminal {
  readonly #folder: string;

  /** @param folder Holds the engines, and `cluster-src`. */
  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(`${folder}/bin`, { recursive: true });
    const docker = `#!/bin/sh
[ "$1" = compose ] || { echo "The check has only 'docker compose'." >&2; exit 2; }
shift
export DOCKER_HOST='unix://${socketOf(folder, "runner")}'
[ "$1" != build ] || DOCKER_HOST='unix://${socketOf(folder, "builder")}'
[ "$1 $2" = "run --rm" ] || exec docker-compose "$@"
# With --rm, podman 4.3 reports every exit code as 0.
shift 2
docker-compose run --name once "$@"
code=$?
curl -sS -o /dev/null -X DELETE --unix-socket '${
  socketOf(folder, "runner")
}' localhost/containers/once
exit $code
`;
    writeFileSync(`${folder}/bin/docker`, docker, { mode: 0o755 });
  }

  /** The project's folder, which the page's first commands create. */
  get project(): string {
    return `${this.#folder}/shop`;
  }

  /** Types the page's commands under a heading, and returns their standard output. */
  type(heading: Heading): Promise<string> {
    return this.run(scriptOf(heading), heading === "Create the project" ? this.#folder : undefined);
  }

  /** Returns a script's standard output. @throws {Error} If one of its commands fails. */
  async run(script: string, cwd: string = this.project): Promise<string> {
    // The caller's settings for Compose, Docker and members are not the new user's.
    const unset = Object.keys(process.env).filter((name) =>
      /^(CK_|COMPOSE_|DOCKER_|RUNTIME$)/.test(name)
    ).map((name) => `--unset=${name}`);
    const docker = [`DOCKER_CONFIG=${this.#folder}/docker`, "DOCKER_BUILDKIT=0"];
    const log = `${this.#folder}/terminal.log`;
    const bash = ["bash", "-ec", `exec 2>>"$0"; set -x\n${script}`, log];
    const program = new Program(["env", ...unset, ...docker, ...bash], {
      onLine: (line) => appendFileSync(log, `${line}\n`),
      cwd,
      detached: true,
      timeoutMs: TIMEOUT_MS,
      env: { BASE_IMAGE, PATH: `${this.#folder}/bin:${process.env.PATH}`, NO_COLOR: "1" },
    });
    program.stdin.end();
    const { code, out } = await program.ended;
    if (code !== 0) {
      throw new Error(`A command ended with ${code}:\n${readFileSync(log, "utf8").slice(-4_000)}`);
    }
    return out;
  }
}
