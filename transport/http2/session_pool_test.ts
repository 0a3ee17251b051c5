// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { until, unusedAddr } from "../tests/_harness.ts";
import { resolveHttp2Options } from "./options.ts";
import { socketMonitor } from "../liveness/socket_monitor.ts";
import { SessionPool } from "./session_pool.ts";

describe("SessionPool", needs("net"), () => {
  it("evicts unreachable addresses even when no session is open", async () => {
    const pool = new SessionPool(
      resolveHttp2Options({ pingAfterMs: 40 }),
      socketMonitor(undefined),
    );
    const address = await unusedAddr();
    const { now } = performance;
    try {
      await pool.acquire(address).then((session) => session.destroy(), () => {});
      assertEquals(pool.size, 1);
      performance.now = () => now.call(performance) + 120_000;
      await until(() => pool.size === 0);
    } finally {
      performance.now = now;
      pool.close();
    }
  });
});
