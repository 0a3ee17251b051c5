// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { newReplica } from "../core/_harness.ts";
import { WriteDelay } from "../core/replication/write_delay.ts";
import { transferSnapshot } from "./snapshot_transfer.ts";
import { TransferLinks } from "./transfer_links.ts";

const MIB = 2 ** 20;

/** Sends one replica to each of `peers`, through one bottleneck. With `isFair`, pings bypass its queue. */
async function transfer({
  roundTripMs = 80,
  bytesPerMs = 8_000,
  diskMs = 0,
  bytes = 24e6,
  entryBytes = 16_000,
  peers = "b",
  mayThrottle = true,
  commitMs = 1,
  isFair = false,
  hasPing = true,
  pingWaitsMs = [0],
  failingIndex = -1,
  timerDelayMs = 0,
  encodingMs = 0,
}) {
  const clock = new VirtualClock(0);
  const replica = newReplica();
  for (let i = 0; i < bytes / entryBytes; i++) {
    replica.entries.apply(`s\0${i}`, "x".repeat(entryBytes), 1);
  }
  const seen = {
    chunks: 0,
    bytes: 0,
    maxBytes: 0,
    maxChunks: 0,
    maxQueueMs: 0,
    pauses: 0,
    endsMs: [],
    errors: [],
  };
  let [busyUntilMs, inFlightBytes, inFlight, idleMs] = [0, 0, 0, Infinity];
  const queueMs = () => Math.max(0, busyUntilMs - clock.now());
  const writeDelay = new WriteDelay();
  let pings = 0;
  const waitMs = () => pingWaitsMs[pings++ % pingWaitsMs.length];
  const links = new TransferLinks(
    clock,
    () =>
      hasPing
        ? pause(clock, roundTripMs + waitMs() + (isFair ? 0 : queueMs()))
        : Promise.reject(new Error("lost")),
  );
  const send = async ({ type, index, entries }) => {
    writeDelay.committed(commitMs, true, clock.now());
    if (type === "snapshot") return await pause(clock, roundTripMs + diskMs);
    clock.stall(encodingMs);
    const size = entries.length * entryBytes;
    if (inFlight === 0 && clock.now() > idleMs) seen.pauses++;
    seen.chunks++;
    seen.maxChunks = Math.max(seen.maxChunks, ++inFlight);
    seen.maxBytes = Math.max(seen.maxBytes, inFlightBytes += size);
    seen.maxQueueMs = Math.max(seen.maxQueueMs, queueMs());
    busyUntilMs = clock.now() + queueMs() + size / bytesPerMs;
    await pause(clock, queueMs() + roundTripMs + diskMs);
    [inFlight, inFlightBytes, idleMs] = [inFlight - 1, inFlightBytes - size, clock.now()];
    if (index === failingIndex) throw (failingIndex = -1, new Error("lost"));
    seen.bytes += size;
  };
  for (const to of peers) {
    const start = { type: "snapshot", to, snapshot: [1, 1] };
    links.use(
      to,
      (link) =>
        transferSnapshot(replica, start, {
          clock: {
            now: () => clock.now(),
            setTimer: (ms, callback) => clock.setTimer(ms + timerDelayMs, callback),
          },
          link,
          send,
          writeDelay,
          mayThrottle: () => mayThrottle,
        }),
    )
      .catch(({ message }) => seen.errors.push([message, inFlight]))
      .then(() => seen.endsMs.push(clock.now()));
  }
  await clock.advance(600_000);
  assertEquals(seen.endsMs.length, peers.length);
  if (seen.errors.length === 0) {
    assertEquals(seen.bytes, peers.length * replica.entries.size * entryBytes);
  }
  return { ...seen, used: seen.bytes / seen.endsMs.at(-1) / bytesPerMs };
}

describe("a snapshot transfer", () => {
  const nearby = [
    ["pauses between small chunks while it delays writes", { commitMs: 40 }, true],
    ["sends large chunks without a pause while writes are fast", {}, false],
    ["ignores slow writes that wait for it", { commitMs: 40, mayThrottle: false }, false],
    ["yields to fast writes too if the distance is unknown", { hasPing: false }, true],
  ];
  for (const [name, options, yields] of nearby) {
    it(name, async () => {
      const { chunks, pauses } = await transfer({
        roundTripMs: 1,
        bytes: 4e5,
        entryBytes: 4_000,
        ...options,
      });
      assertEquals([chunks > 2, pauses], [yields, yields ? chunks - 1 : 0]);
    });
  }

  it("yields to fast and slow writes alike on a distant link", async () => {
    const fast = await transfer({});
    assertEquals(fast, await transfer({ commitMs: 200 }));
    assert(fast.maxQueueMs < (await transfer({ mayThrottle: false })).maxQueueMs);
  });

  const cases = [
    ["sends one chunk at a time to a nearby peer with a slow disk", {
      roundTripMs: 1,
      diskMs: 30,
      bytes: 1e6,
    }, (seen) => seen.maxChunks === 1],
    [
      "sends one chunk at a time to a peer whose pings fail",
      { hasPing: false, bytes: 1e6 },
      (seen) => seen.maxChunks === 1,
    ],
    [
      "fills a distant link, with a queue of less than a round trip",
      {},
      (seen) => seen.used > 0.7 && seen.maxQueueMs < 80,
    ],
    [
      "fills a distant link although most pings wait for their own connection",
      { pingWaitsMs: [0, 50, 30, 70] },
      (seen) => seen.used > 0.6 && seen.maxQueueMs < 80,
    ],
    [
      "fills a distant link although its timers are late",
      { timerDelayMs: 8 },
      (seen) => seen.used > 0.7 && seen.maxQueueMs < 80,
    ],
    [
      "fills a distant link although encoding takes half of the time",
      { encodingMs: 4 },
      (seen) => seen.used > 0.7 && seen.maxQueueMs < 80,
    ],
    [
      "encodes for a third of the time at most where writes would notice",
      { encodingMs: 4, roundTripMs: 20 },
      ({ chunks, maxChunks, endsMs }) => maxChunks > 1 && 4 * chunks <= endsMs[0] / 3,
    ],
    [
      "fills a distant link while nothing writes",
      { mayThrottle: false },
      (seen) => seen.used > 0.7,
    ],
    [
      "fills a distant link with entries larger than a chunk",
      { entryBytes: 5e5 },
      (seen) => seen.used > 0.5,
    ],
    ["keeps far from its timeout on a thin link whose queue pings bypass", {
      bytesPerMs: 100,
      isFair: true,
      bytes: 2e6,
      peers: "bbbb",
    }, (seen) => seen.used > 0.7 && seen.maxQueueMs < 2_500],
    [
      "takes turns with the other transfers to its peer",
      { bytes: 2e6, peers: "bbbbbbbb" },
      ({ endsMs, maxQueueMs }) => endsMs[0] > 0.9 * endsMs[7] && maxQueueMs < 80,
    ],
    [
      "shares 8 MiB with the transfers to other peers",
      { bytesPerMs: 1e7, peers: "bcde" },
      ({ maxBytes }) => maxBytes > 7 * MIB && maxBytes < 9 * MIB,
    ],
    [
      "stops at a failed chunk, and rejects once none is in flight",
      { failingIndex: 40 },
      ({ errors, chunks }) => `${errors}` === "lost,0" && chunks < 80,
    ],
    [
      "leaves the window to the others when it fails",
      { failingIndex: 0, peers: "bb" },
      ({ errors, used }) => errors.length === 1 && used > 0.5,
    ],
  ];
  for (const [name, link, holds] of cases) {
    it(name, async () => {
      const seen = await transfer(link);
      assert(holds(seen), JSON.stringify(seen));
    });
  }
});
