// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { EventEmitter } from "node:events";
import { describe, it } from "node:test";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";
import { SocketChecks } from "./socket_monitor.ts";

const REFUSAL = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });

const fakeSocket = () =>
  Object.assign(new EventEmitter(), {
    write() {},
    unref() {},
    destroy() {
      this.destroyed = true;
    },
  });

describe("SocketChecks", () => {
  it("ends a socket that has outlived its check when the monitor closes", async () => {
    const [clock, closed] = [new VirtualClock(), new AbortController()];
    const socket = fakeSocket();
    const result = new SocketChecks(clock).run(socket, "b:1", closed.signal);
    socket.emit("error", new Error("no route to host"));
    await clock.advance(2_000);
    assertEquals([await result, socket.destroyed], ["unreachable", undefined]);
    closed.abort();
    assertEquals(socket.destroyed, true);
  });

  it("ends the socket with its check after a prompt refusal", async () => {
    const socket = fakeSocket();
    const result = new SocketChecks(new VirtualClock()).run(
      socket,
      "b:1",
      new AbortController().signal,
    );
    socket.emit("error", REFUSAL);
    assertEquals([await result, socket.destroyed], [{ roundTripMs: 0 }, true]);
  });

  for (
    const [nextMs, expected] of [
      [2_000, { roundTripMs: 0 }],
      [2_100, { roundTripMs: 0 }],
      [3_000, "unreachable"],
    ]
  ) {
    it(`ends a check before a late refusal, and one at ${nextMs} ms with ${JSON.stringify(expected)}`, async () => {
      const clock = new VirtualClock();
      const checks = new SocketChecks(clock);
      const results = [];
      let open = 0;
      const check = async () => {
        const socket = fakeSocket();
        const cancel = clock.setTimer(2_050, () => socket.emit("error", REFUSAL));
        open++;
        socket.destroy = () => (open--, cancel());
        results.push(await checks.run(socket, "b:1", new AbortController().signal));
      };
      for (const atMs of [0, nextMs]) clock.setTimer(atMs, check);
      await clock.advance(1_750);
      assertEquals(results, ["unreachable"]);
      await clock.advance(5_000);
      assertEquals([results[1], open, clock.pending], [expected, 0, 0]);
    });
  }
});
