// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../_needs.ts";
import { Program, thisRuntime } from "../support/program.ts";

describe(
  "the blank instances",
  "Bun" in globalThis ? { skip: "needs V8" } : needs("run", "net", "read"),
  () => {
    it("have the hidden classes of real ones, and hold no user's data", async () => {
      const flag = `${"Deno" in globalThis ? "--v8-flags=" : ""}--allow-natives-syntax`;
      const main = new URL("./_harness_main.ts", import.meta.url);
      await using program = new Program([...thisRuntime(), flag, main], { timeoutMs: 300_000 });
      const { code, out, output } = await program.ended;
      assertEquals(code, 0, output);
      assertEquals(JSON.parse(out), {
        kept: "Append AppendCallback Attempt Attempt Call Change Client ClientRequest Done " +
          "Envelope InlineList InlineSet KeyCalls KeyLine LazyAbort Operation OrderStamp " +
          "PendingReply Queue Respond Table Tagger Task TaskIndex Transaction Waiter",
        // These three classes are faulty on purpose.
        problems: [
          "Widened has another shape",
          "Extended has another shape",
          "Retaining holds user data",
        ],
      });
    });
  },
);
