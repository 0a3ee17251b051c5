// @ts-nocheck: test code
import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "../cluster.ts";
import { coordination } from "./coordination.ts";
import { ClusterError } from "./errors.ts";

describe("a coordination without consensus", () => {
  it("rejects a setting at the first call and names the remedy", () => {
    const load = () => Promise.reject(new Error("is not started"));
    const none = coordination("alone", { durable: false, hasConsensus: false, load });
    const cluster = new Cluster({ advertiseAddr: "127.0.0.1:1", coordination: none });
    const error = assertThrows(() => cluster.setting("flags"), ClusterError);
    assertEquals(error.reason, "noAgreement");
    assertMatch(error.message, /^Cannot use a setting .* alone\(\): use raft\(\)$/);
  });
});
