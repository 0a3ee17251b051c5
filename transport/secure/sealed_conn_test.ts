// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { joined } from "../../kit/pure/joined.ts";
import { Inbox } from "../conn/inbox.ts";
import { ConnResetError } from "../transport.ts";
import { CipherState } from "./cipher_state.ts";
import { SealedConn } from "./sealed_conn.ts";
import { sealRecords } from "./sealed_records.ts";

/** A pending read with a consumer, and records that hold 1, 2, nothing, and 3. */
function reading() {
  const [sending, receiving] = [0, 1].map(() => new CipherState("AESGCM", new Uint8Array(32)));
  const records = [[1], [2], [], [3]].map((plain) => sealRecords(sending, Uint8Array.from(plain)));
  const inbox = new Inbox();
  const inner = {
    read: (consume) => inbox.read(consume),
    abort: (error) => inbox.shut(error),
  };
  const consumed = [];
  const read = new SealedConn(inner, { sending, receiving })
    .read((chunk) => consumed.push(...chunk));
  return { inbox, records, consumed, read };
}

describe("an encrypted stream with a consumer", () => {
  it("passes on each record as it arrives, and nothing after the last", async () => {
    for (const chunkBytes of [1, 7, 19, 1_000]) {
      const { inbox, records, consumed, read } = reading();
      const bytes = joined(records);
      for (let at = 0; at < bytes.length;) inbox.push(bytes.slice(at, at += chunkBytes));
      assertEquals(consumed, [1, 2]);
      assertEquals(await read, undefined);
    }
  });

  it("is reset at a forged record, and passes on nothing after it", async () => {
    const { inbox, records, consumed, read } = reading();
    records[1][2] ^= 1;
    for (const record of records) inbox.push(record);
    await assertRejects(() => read, ConnResetError, "altered in transit");
    assertEquals(consumed, [1]);
  });

  it("is reset when it ends before its last record", async () => {
    const { inbox, records, read } = reading();
    inbox.push(records[0]);
    inbox.end();
    await assertRejects(() => read, ConnResetError, "reset the connection");
  });
});
