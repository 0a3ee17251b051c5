// @ts-nocheck: test code
/**
 * A process that writes large and small transactions for a test to pause: `URL TABLE`. It prints a dot
 * for each round, and ends with its parent.
 *
 * @module
 */
import process from "node:process";
import pg from "pg";
import { systemClock } from "../../../kit/clock.ts";
import { PostgresKeyValue } from "./postgres_key_value.ts";
import { PostgresStorage } from "./postgres_storage.ts";

const [connectionString, table] = process.argv.slice(2) as [string, string];
process.stdin.on("end", () => process.exit()).resume();
const pool = new pg.Pool({ connectionString });
const client = new PostgresKeyValue({ pool, table, leaseMs: 60_000, clock: systemClock() });
const storage = new PostgresStorage(client, "paused");
const { signal } = new AbortController();
let expected: Uint8Array | undefined;
for (let epoch = 1; epoch < 10_000; epoch++) {
  const fence = { partition: 0, epoch, revision: 0 };
  const text = "x".repeat(epoch % 2 === 0 ? 10 : 50_000);
  const rows = [{ isRequest: false, key: "k", text, position: epoch, expiresAtMs: Infinity }];
  const value = new TextEncoder().encode(String(epoch));
  await storage.fence("x", [fence]);
  await client.swap({ key: "/key", expected, value, changes: [] }, signal);
  expected = value;
  process.stdout.write(".");
  await storage.write("x", [{ ...fence, copy: "a", header: "h", rows }], 1);
}
