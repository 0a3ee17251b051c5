// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { spawnSync } from "node:child_process";
import { appendFileSync, readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { temporaryDirectory } from "../../tests/released/fixtures.ts";
import { eventually } from "../../tests/support/program.ts";
import { execute, probeMachine } from "./execute.ts";
import { Journal } from "./journal.ts";

async function run(name: string, timeoutMs = 60_000) {
  using dir = temporaryDirectory();
  const logFile = `${dir.path}/log`;
  const result = await execute(
    { name, lane: "realtime", timeoutMs },
    { machine: probeMachine(), logFile },
  );
  return { ...result, log: readFileSync(logFile, "utf8") };
}

describe("execute()", needs("linux", "run", "read", "write", "env", "sys"), () => {
  it("reports a task's counts and notices", async () => {
    const { passed, failed, skipped, notices } = await run(
      "echo SKIPPED a; echo a:b: 3 passed, 2 failed, 1 skipped",
    );
    assertEquals([passed, failed, skipped, notices], [3, 2, 1, ["SKIPPED a"]]);
  });

  it("fails a job that exits with an error, whatever it printed", async () => {
    assertEquals((await run("echo a: 3 passed, 0 failed; exit 1")).failed, 1);
  });

  it("fails a job at its timeout, even if it then exits with 0", async () => {
    const { failed, log } = await run("trap 'exit 0' TERM; sleep 600 & wait", 200);
    assertEquals(failed, 1);
    assertStringIncludes(log, "timed out after 0.2 s");
  });

  it("ends the processes that a job leaves behind", async () => {
    const { failed, log } = await run("sleep 600 & echo $!");
    assertEquals(failed, 0);
    await eventually(
      "it has ended",
      () => /^(Z|$)/.test(`${spawnSync("ps", ["-ostat=", log.trim()]).stdout}`),
    );
  });
});

describe("Journal", needs("read", "write", "env"), () => {
  it("keeps the latest result of each job, also after an interrupted write", () => {
    using dir = temporaryDirectory();
    const append = (name: string, failed: number) =>
      new Journal(dir.path).append({
        name,
        failed,
        passed: 1,
        skipped: 0,
        wallMs: 0,
        cpuMs: 0,
        notices: [],
      });
    append("broke", 0);
    append("fixed", 1);
    appendFileSync(`${dir.path}/results.jsonl`, '\n{"name":"torn","failed":0');
    append("fixed", 0);
    append("broke", 1);
    const journal = new Journal(dir.path);
    assert(journal.hasPassed("fixed") && !journal.hasPassed("broke") && !journal.hasPassed("torn"));
    assert(journal.hasPassedAll({ a: [{ name: "fixed" }] }));
    assert(!journal.hasPassedAll({ a: [{ name: "fixed" }], b: [{ name: "new" }] }));
  });

  it("records the current passes of a plan, and forgets one that has failed since", () => {
    using dir = temporaryDirectory();
    const [own, record] = ["own", "record"].map((name) => new Journal(`${dir.path}/${name}`));
    record.append({ name: "broke", failed: 0 });
    own.append({ name: "broke", failed: 1 });
    for (const name of ["passed", "unplanned"]) own.append({ name, failed: 0, revision: "abc" });
    record.replaceByPasses(own, { part: [{ name: "broke" }, { name: "passed" }, { name: "new" }] });
    const reopened = new Journal(record.folder);
    assertEquals(
      ["broke", "passed", "unplanned", "new"].map((name) => reopened.resultOf(name)?.revision),
      [undefined, "abc", undefined, undefined],
    );
    assert(!reopened.hasPassed("broke") && !record.hasPassed("broke"));
  });

  it("adopts only complete passes, and keeps its own failures", () => {
    using dir = temporaryDirectory();
    const [own, other] = ["own", "other"].map((name) => new Journal(`${dir.path}/${name}`));
    const results = [
      { name: "complete" },
      { name: "failed", failed: 1 },
      { name: "skipped", skipped: 1 },
      { name: "noticed", notices: ["SKIPPED the upgrade"] },
      { name: "flaky" },
    ];
    for (const result of results) other.append({ failed: 0, skipped: 0, notices: [], ...result });
    own.append({ name: "flaky", failed: 1 });
    own.adopt(other);
    const reopened = new Journal(own.folder);
    assertEquals(results.filter(({ name }) => reopened.hasPassed(name)), [{ name: "complete" }]);
  });
});
