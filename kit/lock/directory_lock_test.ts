// @ts-nocheck: test code
import { spawnSync } from "node:child_process";
import { cp, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { Streams } from "../pure/prng.ts";
import { lockDirectory, type LockFiles } from "./directory_lock.ts";
import { DirectoryLockedError } from "./directory_locked_error.ts";
import { type LockOwner, machineProcesses, type ProcessTable } from "./process_table.ts";

const GONE = 9;

/** A process table in which all processes but one are running. */
function processes(pid: number): ProcessTable {
  const self: LockOwner = { pid, began: "", boot: "1", nonce: `${pid}` };
  return {
    self: () => Promise.resolve(self),
    runs: (owner) => Promise.resolve(owner.pid !== GONE),
    pause: () => setImmediate(),
  };
}

/** An in-memory directory whose operations are often delayed. */
function filesIn(names: Set<string>, random: () => number = () => 1): LockFiles {
  const late = async <T>(act: () => T): Promise<T> => {
    for (let left = random() < 0.2 ? 200 : 0; left > 0; left--) await Promise.resolve();
    return act();
  };
  return {
    list: (directory) =>
      late(() => [...names].map((name) => name.slice(directory.length + 1)).sort()),
    open: (path) =>
      late(() => {
        assert(!names.has(path));
        names.add(path);
        return { close: () => late(() => {}) };
      }),
    remove: (path) => late(() => void names.delete(path)),
  };
}

describe("lockDirectory()", () => {
  it("grants a dead process's directory to one of three concurrent contenders", async () => {
    for (let seed = 1; seed <= 1000; seed++) {
      const names = new Set<string>();
      await lockDirectory("d", { files: filesIn(names), processes: processes(GONE) });
      const outcomes = await Promise.allSettled([1, 2, 3].map((pid) => {
        const files = filesIn(names, new Streams(seed).named(`process ${pid}`));
        return lockDirectory("d", { files, processes: processes(pid) });
      }));
      const refused = outcomes.filter(({ status }) => status === "rejected");
      for (const { reason } of refused as PromiseRejectedResult[]) {
        if (!(reason instanceof DirectoryLockedError)) throw reason;
      }
      assertEquals(outcomes.length - refused.length, 1, `seed ${seed}: number of holders`);
    }
  });

  it("rejects an owner whose name the others could not parse", async () => {
    const { self, ...rest } = processes(1);
    const odd = { ...rest, self: async () => ({ ...await self(), boot: "boot 1" }) };
    const on = { files: filesIn(new Set()), processes: odd };
    await assertRejects(() => lockDirectory("d", on), TypeError, "boot 1");
  });

  it("refuses a contender while the lock is held, regardless of name order", async () => {
    for (const [first, second] of [[1, 2], [2, 1]] as const) {
      const names = new Set<string>();
      const files = filesIn(names);
      const lock = await lockDirectory("d", { files, processes: processes(first) });
      const before = [...names];
      const refused = await assertRejects(
        () => lockDirectory("d", { files, processes: processes(second) }),
        DirectoryLockedError,
      );
      assertEquals([refused.pid, [...names]], [first, before]);
      await lock.close();
      assertEquals(names.size, 0);
    }
  });
});

describe(
  "lockDirectory() on real files",
  needs("net", "read", "write", "run", "sys", "env"),
  () => {
    async function inDirectory(work: (directory: string) => Promise<void>): Promise<void> {
      const above = await mkdtemp(`${tmpdir()}/lock-`);
      try {
        await work(above);
      } finally {
        await rm(above, { recursive: true });
      }
    }

    // A socket path has at most 103 bytes.
    for (const bytes of [20, 80, 120, 250]) {
      it(`holds below a path with a name of ${bytes} bytes, and leaves nothing`, () =>
        inDirectory(async (above) => {
          const directory = `${above}/${"d".repeat(bytes)}`;
          await mkdir(directory);
          for (let attempt = 1; attempt <= 2; attempt++) {
            const lock = await lockDirectory(directory);
            const { pid, host } = await assertRejects(
              () => lockDirectory(directory),
              DirectoryLockedError,
            );
            assertEquals(pid, process.pid);
            assert(host !== "");
            await lock.close();
            assertEquals(await readdir(directory), []);
          }
        }));
    }

    it("does not hold a copy of the directory", () =>
      inDirectory(async (above) => {
        const lock = await lockDirectory(above);
        const copy = `${above}/copy`;
        await mkdir(copy);
        for (const name of await readdir(above)) {
          if (name.startsWith("lock.")) await cp(`${above}/${name}`, `${copy}/${name}`);
        }
        await (await lockDirectory(copy)).close();
        assertEquals(await readdir(copy), []);
        await lock.close();
      }));

    it("uses process ids for an owner without a liveness marker, as in version 0.1.0", () =>
      inDirectory(async (directory) => {
        const self = await machineProcesses.self();
        const child = spawnSync(process.execPath, ["--version"]);
        const hidden = self.began === "" || self.boot === "";
        for (
          const [change, isRunning] of [
            [{}, true],
            [{ pid: child.pid }, false],
            [{ began: "1" }, hidden],
            [{ boot: "another" }, hidden],
            [{ began: "", boot: "", nonce: "000000000001-before-this-process" }, false],
          ] as const
        ) {
          const { pid, began, boot, nonce } = { ...self, ...change };
          const lock = `lock.${pid}.${began}.${boot}.${nonce}`;
          await writeFile(`${directory}/${lock}`, "");
          if (isRunning) await assertRejects(() => lockDirectory(directory), DirectoryLockedError);
          else await (await lockDirectory(directory)).close();
          assertEquals(await readdir(directory), isRunning ? [lock] : [], lock);
          await rm(`${directory}/${lock}`, { force: true });
        }
      }));

    it("names the owner and the file to delete when liveness is unknown", () =>
      inDirectory(async (directory) => {
        const id = "0123abcd";
        await writeFile(`${directory}/lock.77.1.2.01a297231f3e-${id}-file-web-1`, "");
        await writeFile(`${directory}/lock-${id}`, "no database".repeat(100));
        const before = await readdir(directory);
        const error = await assertRejects(() => lockDirectory(directory), DirectoryLockedError);
        assertEquals([error.pid, error.host], [77, "web-1"]);
        assert(error.message.includes(`delete ${directory}/lock-${id}`), error.message);
        assertEquals(await readdir(directory), before);
        await rm(`${directory}/lock-${id}`);
        await (await lockDirectory(directory)).close();
        assertEquals(await readdir(directory), []);
      }));

    it("reports why a directory cannot be used", () =>
      inDirectory(async (above) => {
        const missing = await assertRejects(() => lockDirectory(`${above}/none`), Error);
        assertEquals((missing as { code?: string }).code, "ENOENT");
        assertEquals(await readdir(above), []);
      }));
  },
);
