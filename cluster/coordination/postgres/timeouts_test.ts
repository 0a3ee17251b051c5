// @ts-nocheck: test code
import { assertEquals, assertMatch } from "@std/assert";
import { describe, it } from "node:test";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { PostgresKeyValue } from "./mod.ts";

/** A client whose timeout for data has grown from 5 s to 20 s. */
async function afterSlowPeriod() {
  const clock = new VirtualClock();
  const rows = [{ standby: "false", schema: "public", is_default: "true", is_usable: "true" }];
  let working = 0;
  const query = async (text: string) => {
    if (text.includes("pg_stat_activity")) return [{ rows }, { rows: working > 0 ? rows : [] }];
    working++;
    await pause(clock, Number(/takes (\d+)/.exec(text)?.[1] ?? 0));
    working--;
    if (text.includes("/silent")) await new Promise(() => {});
    return { rows };
  };
  const connect = () => Promise.resolve({ query, on() {}, release() {} });
  const pool = { connect, on() {}, off() {}, totalCount: 0 };
  const client = new PostgresKeyValue({ pool, table: "t", leaseMs: 2_500, clock });
  /** Returns the outcome of a write after `waitMs`. */
  const write = async (
    text: string,
    waitMs: number,
    { isReadSilent = false, op = "data_write", value = "" } = {},
  ) => {
    let outcome = "pending";
    client.queryData(op, () => [[text, value]])
      .then(() => outcome = "done", ({ message }) => outcome = message);
    if (isReadSilent) client.get("/silent", new AbortController().signal).catch(() => {});
    await clock.advance(waitMs);
    return outcome;
  };
  for (const ms of [4_900, 9_000, 15_000]) assertEquals(await write(`takes ${ms}`, ms), "done");
  return { clock, write };
}

describe("a query for data after a slow period", () => {
  it("has more time for a large write, and for a page", async () => {
    for (const options of [{ value: "x".repeat(24 << 20) }, { op: "data_read" }]) {
      assertEquals(await (await afterSlowPeriod()).write("takes 70000", 70_000, options), "done");
    }
    assertMatch(await (await afterSlowPeriod()).write("takes 70000", 20_100), /waited 20000 ms/);
  });

  for (const [text, limitMs] of [["/silent", 5_100], ["takes 7000 /silent", 10_100]]) {
    it(`fails within two leases of the server's becoming idle (${text})`, async () => {
      const { write } = await afterSlowPeriod();
      assertMatch(await write(text, limitMs), /does not answer/);
    });
  }
});

describe("a query for data after a slow period, while another connection is silent", () => {
  const options = { isReadSilent: true };

  it("fails after two leases, and its retry gets the full timeout", async () => {
    const { clock, write } = await afterSlowPeriod();
    for (let round = 0; round < 2; round++) {
      assertMatch(await write("/silent", 5_100, options), /does not answer.*waited 5000 ms/);
      assertEquals(await write("takes 15000", 15_000, options), "done");
      await clock.advance(60_000);
    }
  });

  it("succeeds within two leases, which does not delay the next replacement", async () => {
    const { write } = await afterSlowPeriod();
    assertEquals(await write("takes 4900", 4_900, options), "done");
    assertMatch(await write("/silent", 5_100, options), /does not answer/);
  });
});
