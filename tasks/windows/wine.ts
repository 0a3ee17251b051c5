/**
 * Runs Windows programs in a Wine prefix of the check's own. Each command has its own network and
 * processes.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { Program } from "../../tests/support/program.ts";
import { requireNamespaces, requirePrograms, UNSHARE } from "../prerequisites.ts";
import { usage } from "../usage.ts";

const OLDEST_WINE = 10;
const TIMEOUT_MS = 1_800_000;

/** The mounts exist only in the command's namespace. */
const ENTER = `
  ip link set lo up
  mount -n --bind "$FOLDER" "$ROOT/mnt"
  [ "$ROOT" != / ] || exec "$@"
  mount -n -t proc proc "$ROOT/proc"
  mount -n --rbind /dev "$ROOT/dev"
  exec chroot "$ROOT" "$@"`;

/** Output goes to a file, since the runtimes cannot use a pipe of Linux. */
const RUN = `
  cd "$WINEPREFIX/drive_c/$CWD" || exit
  wine "$@" </dev/null >"/mnt/$LOG" 2>&1
  status=$?
  wineserver -k
  exit $status`;

/** Options of {@link Wine.run}. */
export interface RunOptions {
  /** Names the log file. */
  readonly name: string;
  /** Relative to drive C. */
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** The Wine on `PATH`, or the one in the root file system that `WINE_ROOT` names. */
export class Wine {
  readonly version: string;
  /** The path of drive C on Linux. */
  readonly drive: string;
  readonly #folder: string;
  readonly #root: string = resolve(process.env.WINE_ROOT || "/");

  /** Exits if this machine lacks something. @param folder Holds the prefix and the logs. */
  constructor(action: string, folder: string) {
    requireNamespaces(action);
    requirePrograms(action, ["ip", "chroot"], "install iproute2, and add /usr/sbin");
    const probe = [...UNSHARE, `--root=${this.#root}`, "wine", "--version"];
    const { stdout } = spawnSync("unshare", probe, { encoding: "utf8" });
    this.version = /^wine-(\S+)/.exec(stdout)?.[1] ?? "none";
    if (!(parseInt(this.version) >= OLDEST_WINE)) {
      usage(
        `Cannot ${action} as it needs Wine ${OLDEST_WINE} or newer, on PATH or in the root file ` +
          `system that WINE_ROOT names (see docs/testing.md): current version is ${this.version}`,
      );
    }
    this.#folder = folder;
    this.drive = `${folder}/prefix/drive_c`;
    mkdirSync(this.drive, { recursive: true });
  }

  /** Returns the command's output. @throws {Error} If it fails. */
  async run(command: readonly string[], { name, cwd = "", env }: RunOptions): Promise<string> {
    const logFile = `${this.#folder}/${name}.log`;
    const variables = Object.entries({
      PATH: process.env.PATH,
      HOME: "/mnt",
      XDG_RUNTIME_DIR: "/mnt",
      LANG: "C.UTF-8",
      WINEPREFIX: "/mnt/prefix",
      WINEDEBUG: "-all",
      WINEDLLOVERRIDES: "mscoree=;mshtml=;winedbg.exe=",
      ROOT: this.#root,
      FOLDER: this.#folder,
      CWD: cwd,
      LOG: `${name}.log`,
      ...env,
    }).map((entry) => entry.join("="));
    writeFileSync(logFile, "");
    const { code, output } = await new Program([
      ...["env", "-i", ...variables, "unshare", ...UNSHARE],
      ...["sh", "-ec", ENTER, "sh", "sh", "-c", RUN, "sh", ...command],
    ], { timeoutMs: TIMEOUT_MS }).ended;
    const log = readFileSync(logFile, "utf8");
    if (code === 0) return log;
    throw new Error(`It exited with ${code}. ${logFile} ends with:\n${log.slice(-6_000)}${output}`);
  }
}
