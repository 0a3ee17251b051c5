// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { Hono } from "hono";
import { describe, it } from "node:test";
import { settle, VirtualClock } from "../../tests/support/virtual_clock.ts";
import { DATA, encodeRecord } from "../conn/records.ts";
import { pattern, readExactly } from "../tests/_harness_conformance.ts";
import { Accepted } from "./accepted.ts";
import { GONE, MAX_UPLOAD_BYTES as MB, OFFSET_HEADER, OVERLAP_HEADER } from "./protocol.ts";
import { Uploader } from "./uploader.ts";

/** An uploader that has measured a round trip of 80 ms, and then got megabytes of ones, twos and threes. */
async function distant(acceptsOverlap = true) {
  const clock = new VirtualClock();
  const requests = [];
  const post = (request) => {
    requests.push(request);
    return {
      write() {},
      recordProgress: () => request.hasProgressed = true,
      cancel: () => request.isCancelled = true,
    };
  };
  const pace = () => "normal";
  const uploader = new Uploader({
    clock,
    post,
    pace,
    acceptsOverlap,
    maxHoldMs: 4_000,
    expectAck() {},
  });
  uploader.send(new Uint8Array(9));
  uploader.onProgress(1);
  await clock.advance(180);
  const probe = requests.pop();
  probe.end(200);
  for (const byte of [1, 2, 3]) uploader.send(new Uint8Array(MB).fill(byte));
  await clock.advance(80);
  const sent = () =>
    requests.map(({ headers, chunks }) => {
      const offset = headers.match(`${OFFSET_HEADER}: (\\d+)`)[1] - probe.length;
      return `${chunks[0][0]} at ${offset / MB}${headers.includes(OVERLAP_HEADER) ? " early" : ""}`;
    });
  return { clock, uploader, requests, sent };
}

describe("an uploader on a distant link", () => {
  it("keeps two uploads in flight, and is flushed by the last response", async () => {
    const { uploader, requests, sent } = await distant();
    assertEquals(sent(), ["1 at 0", "2 at 1 early"]);
    let isFlushed = false;
    uploader.flushed().then(() => isFlushed = true);
    for (const index of [0, 1, 2]) {
      requests[index].end(200);
      await settle();
      assertEquals([sent().slice(2), isFlushed], [["3 at 2 early"], index === 2]);
    }
  });

  it("sends one at a time to an acceptor of an earlier release", async () => {
    assertEquals((await distant(false)).sent(), ["1 at 0"]);
  });

  it("takes the responses in either order", async () => {
    const { requests, sent } = await distant();
    requests[1].end(200);
    assertEquals(requests.length, 2);
    requests[0].end(200);
    assertEquals(sent().slice(2), ["3 at 2"]);
  });

  it("repeats both uploads if either fails", async () => {
    for (const index of [0, 1]) {
      const { requests, sent } = await distant();
      requests[index].end(504);
      assertEquals(requests[1 - index].isCancelled, true);
      for (let i = 0; i < 4; i++) requests.at(-1).end(200);
      assertEquals(sent().slice(2), ["1 at 0", "1 at 0.5", "2 at 1", "2 at 1.5", "3 at 2"]);
    }
  });

  it("counts progress for both, and cancels both when it closes", async () => {
    const { uploader, requests } = await distant();
    uploader.onProgress(0);
    uploader.close();
    assertEquals(requests.map((one) => one.hasProgressed && one.isCancelled), [true, true]);
  });
});

describe("an acceptor of overlapping uploads", () => {
  const RECORD = encodeRecord(DATA, 100, pattern(100));

  async function accepting(check) {
    let accepted;
    const app = new Hono()
      .get("/", (c) => (accepted = new Accepted(c, {}, () => {})).response)
      .post("/", async (c) => c.body(null, await accepted.upload(c)));
    await app.request("/");
    const upload = async (from, to, overlaps, body = RECORD.slice(from, to)) => {
      const headers = {
        "content-length": `${to - from}`,
        [OFFSET_HEADER]: `${from}`,
        ...overlaps && { [OVERLAP_HEADER]: "1" },
      };
      return (await app.request("/", { method: "POST", headers, body, duplex: "half" })).status;
    };
    await check(upload, accepted.conn).finally(() => accepted.conn.abort());
  }

  it("reads them in order, however they arrive", () =>
    accepting(async (upload, conn) => {
      const last = upload(60, RECORD.length, true);
      assertEquals([await upload(0, 30), await upload(30, 60, true), await last], [200, 200, 200]);
      assertEquals(await readExactly(conn, 100), pattern(100));
    }));

  it("lets an upload end whose bytes have all arrived", () =>
    accepting(async (upload) => {
      let body;
      const first = upload(0, 30, false, new ReadableStream({ start: (one) => void (body = one) }));
      body.enqueue(RECORD.slice(0, 30));
      await settle();
      const second = upload(30, 60, true);
      await settle();
      body.close();
      assertEquals([await first, await second], [200, 200]);
    }));

  it("reads none after an upload that was cut short", () =>
    accepting(async (upload, conn) => {
      const second = upload(30, RECORD.length, true);
      assertEquals(await upload(0, 30, false, RECORD.slice(0, 20)), 400);
      assertEquals([await upload(0, 30), await second], [200, 200]);
      assertEquals(await readExactly(conn, 100), pattern(100));
    }));

  it("keeps one waiting, at most an upload ahead, until the connection ends", () =>
    accepting(async (upload, conn) => {
      assertEquals([await upload(30, 60), await upload(MB + 1, MB + 2, true)], [400, 400]);
      const [first, second] = [upload(30, 60, true), upload(MB, MB + 1, true)];
      assertEquals(await first, 409);
      conn.abort();
      assertEquals(await second, GONE);
    }));
});
