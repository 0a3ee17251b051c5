/** A memory limit that the kernel enforces, for processes that a trial starts. @module */
import { spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import process from "node:process";

const MOUNT = "/sys/fs/cgroup";
let count = 0;

/** A new cgroup without swap. Its processes must have exited before it is disposed of. */
export class Container implements Disposable {
  readonly #path: string;
  /** When a trial is interrupted, its processes are still dying as this one exits. */
  readonly #removeLater = (): void =>
    spawn("sh", ["-c", 'sleep 2; rmdir "$0"', this.#path], { detached: true, stdio: "ignore" })
      .unref();

  constructor(limitBytes: number) {
    const v1 = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
    // In v2, a group that has processes cannot limit the memory of its children.
    const parent = v1 === undefined ? MOUNT : `${MOUNT}/memory${v1}`;
    const path = this.#path = `${parent}/ck-memory-${process.pid}-${count++}`;
    const [limit, swap, swapBytes] = v1 === undefined
      ? ["memory.max", "memory.swap.max", 0]
      : ["memory.limit_in_bytes", "memory.memsw.limit_in_bytes", limitBytes];
    mkdirSync(path);
    process.on("exit", this.#removeLater);
    writeFileSync(`${path}/${limit}`, `${limitBytes}`);
    if (existsSync(`${path}/${swap}`)) writeFileSync(`${path}/${swap}`, `${swapBytes}`);
  }

  /** The start of a command line whose remainder runs in this group. */
  get prefix(): readonly string[] {
    return ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', this.#path];
  }

  /** The memory that the kernel cannot reclaim. */
  get anonymousBytes(): number {
    return Number(
      /^(?:rss|anon) (\d+)/m.exec(readFileSync(`${this.#path}/memory.stat`, "utf8"))![1],
    );
  }

  [Symbol.dispose](): void {
    process.off("exit", this.#removeLater);
    rmdirSync(this.#path);
  }
}
