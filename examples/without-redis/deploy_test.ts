// @ts-nocheck: test code
import { assert, assertEquals, fail } from "@std/assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { setTimeout as pace } from "node:timers/promises";
import { Connection } from "../../tests/support/app/connection.ts";
import { eventually, Program } from "../../tests/support/program.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { needs } from "../../tests/_needs.ts";

/** Logs new users in and adds a task for each, until the copy ends. Only a copy that is stopping may fail. */
async function load(copy, sessions, tasks) {
  using connection = new Connection(copy.port);
  try {
    for (;; await pace(100)) {
      const user = crypto.randomUUID();
      const cookie = await connection.logIn(user);
      sessions.push({ user, cookie });
      const { status, body } = await connection.send("/api/reports", cookie, { text: "a b c" });
      assertEquals(status, 202, body);
      tasks.push({ cookie, ...JSON.parse(body) });
      copy.served++;
    }
  } catch (error) {
    return copy.isStopping ? [] : [`${error}\n${copy.program.output}`];
  }
}

/** Checks in parallel, to outpace the load. */
function checkAll({ port }, items, check) {
  return Promise.all(Array.from({ length: 32 }, async () => {
    using connection = new Connection(port);
    while (items.length > 0) await check(connection, items.shift());
  }));
}

const summaryOf = ({ program: { code, output } }, index) =>
  `Copy ${index} (exit code ${code}): ${output.slice(-2_000)}`;

describe(
  "the application without Redis",
  needs("posix", "net", "read", "write", "run", "env", "sys"),
  () => {
    it("loses no session or task in a rolling deploy, nor when all copies are replaced at once", {
      timeout: 300_000,
    }, async () => {
      const TMPDIR = mkdtempSync(`${tmpdir()}/d-`); // where the copies find each other
      const [all, loads, sessions, tasks] = [[], [], [], []];
      const stop = (copy, signal = "SIGTERM") => (copy.isStopping = true, copy.program.end(signal));
      await using cleanup = new AsyncDisposableStack();
      cleanup.defer(async () => {
        await Promise.all(all.map((copy) => stop(copy, "SIGKILL")));
        rmSync(TMPDIR, { recursive: true });
      });
      /** Resolves when the copy listens, which is before it has its share of the data. */
      const start = async () => {
        const [port] = await freePorts(1);
        const THREAD = all.length % 2 === 1 ? "1" : "";
        const env = { THREAD, TMPDIR, PORT: `${port}`, SESSION_SECRET: "test" };
        const copy = {
          port,
          served: 0,
          program: Program.of(new URL("./with-cluster.ts", import.meta.url), { env }),
        };
        all.push(copy);
        await eventually("a copy listens", () => copy.program.output.includes("Serving"))
          .catch(({ message }) => fail([message, ...all.map(summaryOf)].join("\n")));
        loads.push(load(copy, sessions, tasks));
        return copy;
      };
      const serve = (copies) =>
        eventually("the copies serve", () => copies.every(({ served }) => served >= 3));
      /** Results expire after a minute, so each step checks its own. */
      const assertTasksDone = (copy) =>
        checkAll(
          copy,
          tasks.splice(0),
          (connection, { id, cookie }) =>
            eventually(
              `task ${id} is done`,
              async () => (await connection.send(`/api/reports/${id}`, cookie)).status === 200,
            ),
        );

      const first = await Promise.all([start(), start(), start()]);
      await serve(first);
      const second = [];
      for (const old of first) {
        second.push(await start());
        await stop(old);
        await assertTasksDone(second.at(-1));
      }
      const third = await Promise.all([start(), start(), start()]);
      await Promise.all(second.map((old) => stop(old)));
      await serve(third);
      await assertTasksDone(third[0]);

      await checkAll(third[1], [...sessions], async (connection, { user, cookie }) => {
        assertEquals((await connection.send("/api/me", cookie)).body, JSON.stringify({ user }));
      });
      await Promise.all(third.map((copy) => stop(copy, "SIGINT")));
      assertEquals((await Promise.all(loads)).flat(), []);
      for (const { program: { output } } of all) assert(!output.includes("drainTimeoutMs"), output);
    });
  },
);
