// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../_needs.ts";
import { Program, ProgramError } from "./program.ts";

const shell = (script, options = {}) => new Program(["sh", "-c", script], options);

describe("Program", needs("posix", "run", "env", "read"), () => {
  it("reports both streams, complete lines and the exit code", async () => {
    const lines = [];
    const options = { env: { WORD: "a" }, onLine: (line) => lines.push(line) };
    const { out, err, code } = await shell("echo $WORD; echo b >&2; printf c; exit 3", options)
      .ended;
    assertEquals([out, err, code, lines], ["a\nc", "b\n", 3, ["a"]]);
  });

  it("matches responses to requests by id, among other output", async () => {
    await using program = shell('read a; read b; echo log; echo "$b"; echo "$a"');
    const responses = await Promise.all(["a", "b"].map((word) => program.exchange({ word })));
    assertEquals([responses.map(({ word }) => word), program.output], [["a", "b"], "log\n"]);
  });

  it("rejects waits and requests with the output when the process exits", async () => {
    const program = shell("read a; echo $((6 * 7))! >&2");
    const calls = [() => program.writes("out", "never"), () => program.call("f")];
    for (let round = 0; round < 2; round++) {
      await Promise.all(calls.map((call) => assertRejects(call, ProgramError, "42!")));
    }
  });

  it("times out, and kills a process that ignores a signal", async () => {
    await using program = shell("trap '' TERM; echo up; read a; read b", { requestTimeoutMs: 1 });
    await program.writes("out", "up");
    await assertRejects(() => program.waitFor("never", () => false, 1), ProgramError, "timed out");
    await assertRejects(() => program.call("f"), ProgramError, "timed out");
    await program.end("SIGTERM", 1);
    assertEquals([program.code, program.running], ["SIGKILL", false]);
  });

  it("reports a missing executable", async () => {
    await using program = new Program(["./no-such-program"]);
    await assertRejects(() => program.writes("out", "up"), ProgramError, "no-such-program");
    assertEquals([program.code, program.running], [-1, false]);
  });
});
