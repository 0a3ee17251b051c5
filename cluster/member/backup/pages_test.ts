// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { inflateRawSync } from "node:zlib";
import { groupOf } from "../../store/core/keys.ts";
import { Replica } from "../../store/core/replica/replica.ts";
import { Usage } from "../../store/core/memory/usage.ts";
import { pagesOf } from "./pages.ts";
import { StoredFormats } from "./stored_formats.ts";
import { SERVICES } from "../../service_table.ts";

describe("the pages of a backup", () => {
  it("give each large entry of a bucket its own frame, in pieces", () => {
    const { entries } = new Replica(true, new Usage(), () => 7);
    // A surrogate pair straddles the end of the first piece.
    const large = `${'"'.repeat(2 ** 20 - 1)}😀${"汉".repeat(500_000)}`;
    const all = [["s\0a", large], ["s\0b\ud800", large, 5], ["s\0c", "1"]];
    for (const [key, text, expiresAtMs] of all) entries.apply(key, text, 1, expiresAtMs);
    const pages = [...pagesOf(entries.openView(), new StoredFormats(SERVICES))];
    assertEquals(pages.findIndex(({ isLast }) => isLast), pages.length - 1);
    let bytes = Buffer.concat(
      pages.filter(({ entries }) => entries > 0).map(({ frame }) => Buffer.from(frame, "base64")),
    );
    const frames = [];
    while (bytes.length > 0) {
      const end = 5 + bytes.readUInt32BE(1);
      frames.push(String(inflateRawSync(bytes.subarray(5, end))));
      bytes = bytes.subarray(end);
    }
    assert(String(frames.sort()) === String(all.map((entry) => JSON.stringify([entry]))));
    assertEquals(pages.reduce((sum, page) => sum + (page.isContinued ? 0 : page.entries), 0), 3);
    assert(pages.some(({ isContinued }) => isContinued));
  });

  it("carry the largest token of their entries, and the last one says so", () => {
    const { entries } = new Replica(true, new Usage(), () => 7);
    for (const token of [3, 9, 5]) {
      entries.apply(`${groupOf("jobs")}job ${token}`, `{"token":${token}}`, 1);
    }
    const pages = [...pagesOf(entries.openView(), new StoredFormats(SERVICES))];
    assertEquals([Math.max(...pages.map(({ token }) => token)), pages.at(-1).isLast], [9, true]);
  });
});
