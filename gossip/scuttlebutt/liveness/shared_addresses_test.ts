// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { NodeRecord } from "../state/record.ts";
import type { NodeTable } from "../state/table.ts";
import { SharedAddresses } from "./shared_addresses.ts";

const SHARED = "10.0.0.1:80";
const source = (id: string, addr = SHARED) => ({ id, generation: 1, addr });

/** Checks the addresses, each of which has two live nodes. The first exchange has number 10. */
function checking(addresses: readonly string[]) {
  const records = addresses.flatMap((addr) =>
    ["old", "new"].map((id) => new NodeRecord(source(id, addr)))
  );
  const table = {
    records,
    isLive: () => true,
    get: (id: string) => records.find((record) => record.id === id),
    displace: (record: NodeRecord) => void (record.displaced = true),
  } as unknown as NodeTable;
  const syns: string[] = [];
  const shared = new SharedAddresses({ table, syn: (to) => 9 + syns.push(to) });
  for (const address of addresses) shared.claimed(address);
  shared.check();
  const displaced = () => records.filter((record) => record.displaced).map(({ id }) => id);
  return { shared, syns, displaced };
}

describe("SharedAddresses", () => {
  it("decides by a response to the check, not by a delayed earlier one", () => {
    const { shared, displaced } = checking([SHARED]);
    shared.responded(source("old"), 9);
    shared.responded(source("other", "10.0.0.2:80"), 10);
    assertEquals(displaced(), []);
    shared.responded(source("new"), 10);
    assertEquals(displaced(), ["old"]);
  });

  it("lets a displaced node return once it responds itself", () => {
    const { shared, displaced } = checking([SHARED]);
    shared.responded(source("new"), 10);
    shared.responded(source("old"), 11);
    assertEquals(displaced(), []);
  });

  it("checks at most 64 addresses, and retries each six times", () => {
    const { shared, syns } = checking(Array.from({ length: 70 }, (_, i) => `10.0.1.${i}:80`));
    assertEquals(syns.length, 64);
    for (let round = 0; round < 10; round++) shared.round();
    assertEquals(syns.length, 7 * 64);
  });
});
