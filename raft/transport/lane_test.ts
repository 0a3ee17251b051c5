// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { memConnPair } from "../../transport/memory/memory_conn.ts";
import { Bench } from "../driver/_harness.ts";
import { EMPTY_BODY, MAX_VERSION } from "../wire/frame.ts";
import { FrameReader } from "./frames.ts";
import { Lane } from "./lane.ts";

describe("Lane", () => {
  it("stays closed when a write completes during close()", async () => {
    for (let late = 0; late < 12; late++) {
      const [local, other] = memConnPair({ maxBufferBytes: 1 });
      let opened = 0;
      const counts = {
        framesSent: 0,
        bytesSent: 0,
        framesDropped: 0,
        streamsOpened: 0,
        streamsFailed: 0,
      };
      const lane = new Lane({
        clock: new Bench().clock,
        random: () => 0,
        counts,
        open: () => {
          opened++;
          return Promise.resolve({
            conn: local,
            reader: new FrameReader(local),
            version: MAX_VERSION,
            storage: "",
          });
        },
        failed: () => {},
        maxQueuedBytes: 100,
        writeTimeoutMs: 100,
        minBackoffMs: 0,
        maxBackoffMs: 0,
      });
      const frame = { head: Uint8Array.of(1, 2, 3), body: EMPTY_BODY };
      lane.send(frame);
      await other.read(); // frees the buffer, so the write completes within a few microtasks
      for (let turn = 0; turn < late; turn++) await Promise.resolve();
      lane.close();
      for (let turn = 0; turn < 20; turn++) await Promise.resolve();
      assertEquals([lane.isOpen, lane.queuedBytes], [false, 0], `${late} microtasks later`);
      lane.send(frame);
      for (let turn = 0; turn < 20; turn++) await Promise.resolve();
      assertEquals(opened, 1);
    }
  });
});
