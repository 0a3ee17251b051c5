// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster } from "./cluster.ts";
import { outside } from "./kinds.ts";
import { algorithm, bench } from "./bench_request.ts";
import { isTimeout } from "./line_protocol.ts";
import { randomKeys, seeded } from "./seeded.ts";

describe("outside()", () => {
  it("names a peer as given, or after its program", () => {
    assertEquals(outside("ckit=/opt/some/peer --verbose"), {
      name: "ckit",
      command: ["/opt/some/peer", "--verbose"],
      outside: true,
    });
    assertEquals(outside("/opt/some/peer").name, "peer");
  });
  it("refuses an empty command", () => {
    assertThrows(() => outside(" "), Error, "without a command");
  });
});

describe("isTimeout()", () => {
  it("recognizes a retryable join in the errors of every kind of peer", () => {
    for (
      const message of [
        'Post "http://127.0.0.1:7001/api/v1/ckit/transport/stream": context deadline exceeded',
        "read tcp 127.0.0.1:7002->127.0.0.1:7001: i/o timeout",
        "127.0.0.1:7001: TimeoutError: No reply within 2000 ms",
        "127.0.0.1:7001: UnreachableError: 127.0.0.1:7001 did not respond within 2000 ms",
      ]
    ) {
      assert(isTimeout(new Error(message)), message);
    }
    assert(!isTimeout(new Error("dial tcp 127.0.0.1:7001: connect: connection refused")));
  });
});

describe("Cluster.join()", () => {
  const RESETS = [
    "ConnResetError: The other end reset the stream",
    "UnreachableError: 127.0.0.1:7001 reset the connection at once",
    "RangeError: Cannot read a message as the peer closed the stream without replying",
  ];

  /** Joins a node whose attempts fail with these errors. Resolves with the number of retries. */
  async function join(errors: string[], node?: string) {
    const request = () => errors.length > 0 ? Promise.reject(new Error(errors.shift())) : {};
    const cluster = new Cluster({});
    await cluster.join({ name: "a", node, kind: { outside: false }, program: { request } }, []);
    return cluster.repeatedJoins;
  }

  it("retries a reset for a node in a shared process", async () => {
    for (const reset of RESETS) assertEquals(await join([reset, reset], "a"), 2);
  });
  it("fails on the third reset, on a refusal, and for a node in its own process", async () => {
    await assertRejects(() => join([...RESETS], "a"), Error, RESETS[2]);
    await assertRejects(() => join(["connection refused"], "a"), Error, "refused");
    await assertRejects(() => join([RESETS[0]]), Error, RESETS[0]);
  });
});

describe("seeded()", () => {
  it("repeats its numbers for a seed, and spreads them over [0, 1)", () => {
    const [a, b, other] = [seeded(7), seeded(7), seeded(8)];
    const numbers = Array.from({ length: 10_000 }, a);
    assertEquals(numbers, Array.from({ length: 10_000 }, b));
    assert(numbers[0] !== other());
    for (let tenth = 0; tenth < 10; tenth++) {
      const share = numbers.filter((n) => Math.floor(n * 10) === tenth).length;
      assert(share > 850 && share < 1_150, `${share} of 10,000 in tenth ${tenth}`);
    }
  });
  it("makes keys of many lengths, also outside ASCII", () => {
    const keys = randomKeys(seeded(1), 2_000);
    assertEquals(new Set(keys.map((key) => [...key].length)).size, 49);
    assert(keys.some((key) => key.includes("漢")));
  });
});

describe("bench()", () => {
  it("measures lookups, rebuilds and additions", async () => {
    for (const what of ["lookup", "rebuild", "add"]) {
      const { ns, n } = await bench({
        what,
        algorithm: "ring",
        tokens: 8,
        nodes: 4,
        count: 2,
        ms: 1,
      });
      assert(ns > 0 && n > 0, what);
    }
  });
  it("reports unsupported requests", () => {
    assertThrows(() => algorithm("modulo"), Error, "unsupported");
  });
});
