// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { needs } from "../../../tests/_needs.ts";
import { Program } from "../../../tests/support/program.ts";
import { CommandOrder } from "../../services/queues/client/command_order.ts";
import { SingleSends } from "../../member/relay/order.ts";
import { repeatOf } from "../../member/relay/requests.ts";

const failure = (outcome) => Object.assign(new Error("failed"), { outcome });

describe("a client's requests", () => {
  it("are refused by the type checker if they change anything without an order", {
    skip: globalThis.Deno ? needs("run", "read", "env").skip : "needs Deno's type checker",
    timeout: 300_000,
  }, async () => {
    const file = fileURLToPath(
      new URL("../../client/data/testdata/refused_requests.ts", import.meta.url),
    );
    const { code, output } = await new Program([Deno.execPath(), "check", file], {
      timeoutMs: 280_000,
    }).ended;
    assertEquals(code, 0, output);
  });

  it("are repeated by their kind", () => {
    const requests = [
      [{ type: "ready" }, "read"],
      [{ type: "queue", call: { method: "isPaused" } }, "read"],
      [{ type: "channel", request: { kind: "count" } }, "read"],
      [{ type: "queue", call: { method: "pause" } }, "deduplicated"],
      [{ type: "lock", request: { type: "acquire" } }, "deduplicated"],
      [{ type: "bullmq", request: { kind: "batch" } }, "deduplicated"],
      [{ type: "channel", request: { kind: "publish" } }, undefined],
      [{ type: "object", method: "ready" }, undefined],
    ];
    assertEquals(requests.map(([request]) => [request, repeatOf(request)]), requests);
  });

  it("that are sent once share a number until one is given up, and get the next if they are late", async () => {
    const sends = new SingleSends("c"), sent = [];
    const run = (respond) => sends.run((order) => (sent.push(order[1]), respond(order)));
    const overtaken = Promise.withResolvers();
    const slow = run(([, sequence]) => sequence === 0 ? overtaken.promise : { type: "result" });
    await assertRejects(() => run(() => Promise.reject(failure("not-done"))));
    await Promise.allSettled([1, 2].map(() => run(() => Promise.reject(failure("unknown")))));
    overtaken.resolve({ type: "late" });
    assertEquals([await slow, sent], [{ type: "result" }, [0, 0, 0, 0, 1]]);
  });

  it("of workers keep the number of a lost claim open until its cancel has used it", async () => {
    const commands = new CommandOrder("c"), sent = [];
    const run = (partition, command, outcome) =>
      commands.run(partition, command, ([, sequence], oldest) => {
        sent.push([sequence, oldest]);
        return outcome ? Promise.reject(failure(outcome)) : Promise.resolve();
      }).catch(() => {});
    const [lost, report] = [{ session: 1, id: 1 }, { type: "report" }];
    await run(0, { type: "claim", session: 1, id: 0 }, "not-done");
    await run(0, { type: "claim", ...lost }, "unknown");
    await run(0, report, "unknown");
    await run(1, report);
    await run(0, { type: "cancel", ...lost }, "not-done");
    await run(0, { type: "cancel", ...lost });
    await run(0, { type: "cancel", ...lost });
    assertEquals(sent, [[1, 1], [2, 2], [3, 2], [4, 4], [2, 2], [2, 2], [5, 5]]);
  });
});
