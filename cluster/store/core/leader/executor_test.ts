// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newReplica, TestLeader } from "../_harness.ts";
import { namedRequest } from "../replica/deduplication.ts";
import { END_CURSOR } from "../replica/entries.ts";
import { isRead, operation, OPERATIONS, REFUSED, unlogged } from "../operation.ts";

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
    assertEquals(OPERATIONS.filter(isRead), ["get", "scan", "query", "survey"]);
  });
});

describe("a write that changes nothing", () => {
  const first = (...args) => ({ ...operation(...args), isFirstAttempt: true });

  function start() {
    const replica = newReplica();
    const leader = new TestLeader(replica, { inSync: ["a"], minInSync: 1 });
    leader.core.executor.procedures.set("p\0", {
      call: ({ key, text }) => ({
        writes: text ? [[key, text]] : [],
        result: "0",
        mayGoUnlogged: true,
      }),
      respond: (_, result) => `[${result}]`,
    });
    let sequence = 0;
    const send = (sent, request = ["client", ++sequence, 1]) => leader.request(sent, request);
    const isLogged = (sent, request) => {
      const { lastIndex } = replica.log;
      send(sent, request);
      return replica.log.lastIndex > lastIndex;
    };
    return { send, isLogged, commit: () => leader.step({ type: "flush" }) };
  }

  for (const args of [["clear", "s\0a"], ["call", "p\0"]]) {
    it(`is logged unless it is the first attempt of an unnamed ${args[0]}`, () => {
      const { isLogged } = start();
      assertEquals(isLogged(first(...args)), false);
      assertEquals(isLogged(operation(...args)), true);
      assertEquals(isLogged(first(...args), namedRequest("id")), true);
    });
  }

  it("is logged if a clear meets a claim or an uncommitted deletion", () => {
    const { send, isLogged, commit } = start();
    send(operation("claim", "s\0a1", '"x"', -1, 1_000));
    commit();
    send(operation("set", "s\0b1", null));
    assertEquals([..."abc"].map((key) => isLogged(first("clear", `s\0${key}`))), [
      true,
      true,
      false,
    ]);
  });

  it("reveals a procedure's changes only once they are committed", () => {
    const { send, commit } = start();
    send(first("call", "p\0", "1"));
    const results = send(first("call", "p\0"));
    assertEquals(results, []);
    commit();
    assertEquals(results, [unlogged("[0]", 2, 1)]);
  });

  it("lets no write be pipelined behind it", () => {
    const { send } = start();
    const stamp = { client: "client", epoch: 1, generation: 0, sequence: 1, after: 0 };
    send({ ...first("call", "p\0"), stamp });
    const next = { ...first("call", "p\0", "1"), stamp: { ...stamp, sequence: 2, after: 1 } };
    assertEquals(send(next), [REFUSED.outOfOrder]);
  });
});
