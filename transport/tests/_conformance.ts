// @ts-nocheck: test code
/**
 * The transport conformance suite. Run with {@link transportConformance} from the transport's own test file.
 *
 * @module
 */
import { describe, it } from "node:test";
import {
  assertEquals,
  assertGreater,
  assertInstanceOf,
  assertRejects,
  assertThrows,
} from "@std/assert";
import { deadline } from "@std/async";
import { needs, type Permission } from "../../tests/_needs.ts";
import { Arrivals, type Fixture, pattern, STEP_TIMEOUT_MS, until } from "./_harness_conformance.ts";
import { connectionCriteria } from "./_harness_conns.ts";
import { ConnResetError, UnreachableError } from "../transport.ts";

/** Options of {@link transportConformance}. */
export interface ConformanceOptions {
  /** Creates a fixture with fresh transports. */
  readonly create: () => Promise<Fixture>;
  /** Tests that do not apply, each with its reason. */
  readonly deviations?: Readonly<Record<string, string>>;
  /** The transport's requirements. Default: nothing. */
  readonly permissions?: readonly Permission[];
}

/** Registers the conformance tests. */
export function transportConformance(name: string, options: ConformanceOptions): void {
  const { create, deviations = {}, permissions = [] } = options;
  const needed = needs(...permissions);

  function conformanceTest(title: string, check: (fixture: Fixture) => Promise<void>): void {
    const skip = deviations[title];
    it(title, skip === undefined ? {} : { skip }, async () => {
      const fixture = await create();
      try {
        await check(fixture);
      } finally {
        await fixture.close();
      }
    });
  }

  describe(`${name}: packets`, needed, () => {
    conformanceTest("send() delivers packets of any size, whole", async ({ a, b, addrB }) => {
      const arrivals = new Arrivals(b);
      for (const length of [0, 1, 65_535, 65_536, 1_048_576]) {
        a.send(addrB, pattern(length));
        assertEquals(await arrivals.packet(), pattern(length));
      }
    });

    conformanceTest("send() keeps the order per destination", async ({ a, b, addrB }) => {
      const arrivals = new Arrivals(b);
      const lengths = Array.from({ length: 200 }, (_, i) => i % 50 === 49 ? 70_000 + i : i);
      for (const length of lengths) a.send(addrB, pattern(length));
      for (const length of lengths) assertEquals((await arrivals.packet()).length, length);
    });

    conformanceTest("send() copies: the sender may reuse its bytes", async ({ a, b, addrB }) => {
      const arrivals = new Arrivals(b);
      const bytes = pattern(100);
      a.send(addrB, bytes);
      bytes.fill(0);
      assertEquals(await arrivals.packet(), pattern(100));
    });

    conformanceTest(
      "packet() gives the receiver ownership of the bytes",
      async ({ a, b, addrB }) => {
        const arrivals = new Arrivals(b);
        a.send(addrB, pattern(10));
        a.send(addrB, pattern(11));
        const first = await arrivals.packet();
        assertEquals(first.buffer.byteLength, first.length);
        first.fill(0);
        assertEquals(await arrivals.packet(), pattern(11));
      },
    );

    conformanceTest(
      "send() with replaces overwrites the queued packet in place",
      async ({ a, b, addrB }) => {
        const arrivals = new Arrivals(b);
        a.send(addrB, Uint8Array.of(1), { replaces: "state" });
        a.send(addrB, Uint8Array.of(2));
        a.send(addrB, Uint8Array.of(3), { replaces: "state" });
        assertEquals(await arrivals.packet(), Uint8Array.of(3));
        assertEquals(await arrivals.packet(), Uint8Array.of(2));
        assertEquals(a.stats.packetsReplaced, 1);
      },
    );

    conformanceTest(
      "send() to an unreachable address fails without throwing",
      async ({ a, unusedAddr }) => {
        a.send(unusedAddr, Uint8Array.of(1));
        a.send("no address at all", Uint8Array.of(1));
        await until(() => a.stats.packetsFailed === 2);
        assertEquals([a.stats.packetsSent, a.stats.bytesSent, a.stats.bytesFailed], [0, 0, 2]);
      },
    );

    conformanceTest(
      "send() drops the oldest of 1001 packets to a stalled peer without blocking others",
      async ({ a, b, addrB, hanging }) => {
        const arrivals = new Arrivals(b);
        for (let i = 0; i < 1_001; i++) a.send(hanging, Uint8Array.of(i));
        assertEquals(a.stats.packetsDropped, 1);
        a.send(addrB, Uint8Array.of(7));
        assertEquals(await arrivals.packet(), Uint8Array.of(7));
        await until(() => a.stats.packetsSent === 1);
        assertGreater(a.stats.queuedPackets, 900);
      },
    );

    conformanceTest("send() fails if the peer is not serving", async ({ a, b, addrB }) => {
      a.send(addrB, Uint8Array.of(1));
      await until(() => a.stats.packetsFailed === 1);
      assertEquals(b.stats.requestsRefused, 1);
    });

    conformanceTest("stats count packets and their bytes", async ({ a, b, addrB }) => {
      const arrivals = new Arrivals(b);
      for (const length of [10, 20, 70_000]) {
        a.send(addrB, pattern(length));
        await arrivals.packet();
      }
      await until(() => a.stats.packetsSent === 3);
      assertEquals(a.stats.bytesSent, 70_030);
      assertEquals(b.stats.packetsReceived, 3);
      assertEquals(b.stats.bytesReceived, 70_030);
      assertEquals(a.stats.packetsFailed, 0);
    });
  });

  describe(`${name}: connections`, needed, () => connectionCriteria(conformanceTest));

  describe(`${name}: lifecycle`, needed, () => {
    conformanceTest("serve() throws on a second call", async ({ b }) => {
      new Arrivals(b);
      assertThrows(() => new Arrivals(b), Error, "Cannot serve");
      await b.close();
    });

    conformanceTest("close() refuses everything", async ({ a, b, addrB }) => {
      new Arrivals(b);
      const dialled = await a.dial(addrB);
      await b.close();
      await b.close();
      await assertRejects(() => deadline(dialled.read(), STEP_TIMEOUT_MS), ConnResetError);
      await assertRejects(() => deadline(a.dial(addrB), STEP_TIMEOUT_MS), UnreachableError);
      a.send(addrB, Uint8Array.of(1));
      await until(() => a.stats.packetsFailed === 1);
      b.send(addrB, Uint8Array.of(1));
      await assertRejects(() => b.dial(addrB), UnreachableError);
      assertEquals(b.stats.packetsReceived, 0);
    });

    conformanceTest(
      "close() drops queued packets and aborts dials",
      async ({ a, b, addrB, hanging }) => {
        new Arrivals(b);
        const dialled = await a.dial(addrB);
        const dialling = assertRejects(() => a.dial(hanging), UnreachableError);
        for (let i = 0; i < 10; i++) a.send(hanging, Uint8Array.of(i));
        await a.close();
        await deadline(dialling, STEP_TIMEOUT_MS);
        assertInstanceOf(
          await assertRejects(() => deadline(dialled.read(), STEP_TIMEOUT_MS)),
          ConnResetError,
        );
        assertEquals(a.stats.queuedPackets, 0);
        assertEquals(a.stats.packetsDropped + a.stats.packetsFailed, 10);
      },
    );
  });
}
