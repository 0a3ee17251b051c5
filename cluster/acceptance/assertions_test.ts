// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertMatch } from "@std/assert";
import { assert } from "../../kit/pure/assert.ts";
import { jsonMethod } from "../../transport/rpc/method.ts";
import { engineInternalsOf } from "../internals.ts";
import { addrOf, Machines } from "./_harness.ts";

const BROKEN = jsonMethod("broken", "data");

describe("a failed assertion", () => {
  it("is logged and stays in health, and no peer is blamed", async () => {
    const machines = await Machines.with("ab");
    const rpcOf = (name) => engineInternalsOf(machines.of(name).cluster, "test").running("").rpc;
    rpcOf("a").serve(BROKEN, () => assert(false, "the log has no gap"));
    rpcOf("b").notify(addrOf("a"), BROKEN, null);
    await machines.advance(120_000);

    const { cluster: { health }, log } = machines.of("a");
    assertEquals(health.status, "degraded");
    assertMatch(health.reasons.join("\n"), /restart a\. Assertion failed: the log has no gap/);
    assertMatch(log.join("\n"), /an internal assertion failed/);
    assertEquals(log.filter((line) => /could not be handled/.test(line)), []);
  });
});
