// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { END_CURSOR } from "../entries.ts";
import { isRead, operation, OPERATIONS } from "../operation.ts";

/** Returns a function that runs an operation on a lone leader. Its list receives the result. */
function start() {
  const leader = new TestLeader(newReplica(), { inSync: ["a"], minInSync: 1 });
  let sequence = 0;
  return (...args) => {
    const results = leader.request(operation(...args), ["client", ++sequence, 1]);
    leader.step({ type: "flush" });
    return results;
  };
}

describe("operations on a leader", () => {
  it("pass a claim to the next caller only when its owner releases it", () => {
    const run = start();
    const claims = ['"x"', '"y"'].map((owner) => run("claim", "s\0k", owner, 0, 1_000));
    for (const [owner, second] of [['"z"', undefined], ['"x"', "done"]]) {
      run("unclaim", "s\0k", owner);
      assertEquals(claims.map(([result]) => result?.type), ["done", second]);
    }
  });

  it("clear the keys with a prefix, and count them", () => {
    const run = start();
    for (const key of ["a1", "a2", "b"]) run("set", `s\0${key}`, "1");
    assertEquals(JSON.parse(run("clear", "s\0a")[0].result), [2, END_CURSOR]);
    assertEquals(run("scan", "s\0")[0].entries, [["s\0b", "1"]]);
  });

  it("count as reads only if they are never logged", () => {
    assertEquals(OPERATIONS.filter(isRead), ["get", "scan", "query"]);
  });
});
