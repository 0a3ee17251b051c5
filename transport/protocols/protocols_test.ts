// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { deadline } from "@std/async";
import { needs } from "../../tests/_needs.ts";
import { transportConformance } from "../tests/_conformance.ts";
import { http2Fixture } from "../tests/_harness.ts";
import {
  Arrivals,
  type Fixture,
  pattern,
  readAll,
  readExactly,
  STEP_TIMEOUT_MS,
} from "../tests/_harness_conformance.ts";
import { listen } from "../server/listen.ts";
import { memoryNetwork } from "../memory/memory.ts";
import { shareTransport } from "../shared.ts";
import { ConnResetError, type Transport, UnreachableError } from "../transport.ts";
import { named, NotServedError } from "./negotiation.ts";
import { Protocols } from "./protocols.ts";

function memoryFixture(): Promise<Fixture> {
  const network = memoryNetwork();
  const a = network.transport("a:1");
  const b = network.transport("b:1");
  network.hold("c:1");
  return Promise.resolve({
    a,
    b,
    addrB: "b:1",
    unusedAddr: "nobody:1",
    hanging: "c:1",
    close: async () => {
      await a.close();
      await b.close();
    },
  });
}

const alone = "the port stays open for other protocols";
transportConformance("a multiplexed protocol", {
  create: async () => {
    const fixture = await memoryFixture();
    const [a, b] = [new Protocols(fixture.a), new Protocols(fixture.b)];
    const close = async () => {
      await a.close();
      await b.close();
    };
    return { ...fixture, a: a.transport("test"), b: b.transport("test"), close };
  },
  deviations: {
    "stats count packets and their bytes": "byte counts include the name prefix",
    "send() to an unreachable address fails without throwing":
      "byte counts include the name prefix",
    "close() refuses everything": alone,
    "close() drops queued packets and aborts dials": alone,
  },
});

const fixtures: readonly (readonly [string, () => Promise<Fixture>, ReturnType<typeof needs>])[] = [
  ["memory", memoryFixture, needs()],
  ["HTTP/2", () => http2Fixture(listen), needs("net")],
];
for (const [place, create, needed] of fixtures) {
  describe(`protocols over ${place}`, needed, () => {
    const conformanceTest = (title: string, check: (fixture: Fixture) => Promise<void>) =>
      it(title, async () => {
        const fixture = await create();
        await check(fixture);
        await fixture.close();
      });

    conformanceTest(
      "share streams and packets by name, beside gossip and Raft",
      async (fixture) => {
        const [one, two] = [new Protocols(fixture.a), new Protocols(fixture.b)];
        const ends: readonly (readonly [Transport, Transport, number])[] = [
          [one.transport("hello"), two.transport("hello"), 1],
          [one.transport("hello-2"), two.transport("hello-2"), 0xcf],
          [one.unnamed("gossip"), two.unnamed("gossip"), 6],
          [one.unnamed("raft"), two.unnamed("raft"), 0xce],
        ];
        const arrivals = ends.map(([, end]) => new Arrivals(end));
        for (const [i, [end, , first]] of ends.entries()) {
          const bytes = Uint8Array.of(first, ...pattern(40));
          if (first !== 0xce) {
            end.send(fixture.addrB, bytes);
            assertEquals(await arrivals[i]!.packet(), bytes);
          }
          const dialled = await end.dial(fixture.addrB);
          await dialled.write(bytes);
          const accepted = await arrivals[i]!.conn();
          assertEquals(await readExactly(accepted, bytes.length), bytes);
          await accepted.write(bytes);
          const closing = accepted.close();
          assertEquals(await readAll(dialled), bytes);
          await dialled.close();
          await closing;
        }
        await one.close();
        await two.close();
      },
    );

    conformanceTest(
      "report a protocol as not served until it is reopened",
      async (fixture) => {
        const [one, two] = [new Protocols(fixture.a), new Protocols(fixture.b)];
        new Arrivals(two.transport("other"));
        const own = one.transport("raft");
        const refused = async () => {
          const error = await assertRejects(
            () => deadline(own.dial(fixture.addrB), STEP_TIMEOUT_MS),
            NotServedError,
            "does not serve 'raft' now",
          );
          assertEquals([error.address, error.protocol], [fixture.addrB, "raft"]);
        };
        await refused();
        for (let incarnation = 0; incarnation < 3; incarnation++) {
          const raft = two.transport("raft");
          await refused();
          const arrivals = new Arrivals(raft);
          const dialled = await own.dial(fixture.addrB);
          const accepted = await arrivals.conn();
          const back = await raft.dial(fixture.addrB); // to itself
          await raft.close();
          for (const conn of [dialled, accepted, back]) {
            await assertRejects(() => deadline(conn.read(), STEP_TIMEOUT_MS), ConnResetError);
          }
          assertThrows(() => new Arrivals(raft), Error, "is closed");
          await refused();
        }
        // An unreachable address gives a different error.
        const error = await assertRejects(() => own.dial(fixture.unusedAddr), UnreachableError);
        assertEquals(error instanceof NotServedError, false);
        await one.close();
        await two.close();
      },
    );

    conformanceTest("fail to dial a release that predates protocol names", async (fixture) => {
      const { gossip } = shareTransport(fixture.b);
      const arrivals = new Arrivals(gossip);
      const hello = new Protocols(fixture.a).transport("hello");
      const dialling = assertRejects(() => hello.dial(fixture.addrB), UnreachableError);
      const accepted = await arrivals.conn();
      assertEquals(await readExactly(accepted, 7), named("hello"));
      accepted.abort();
      assertEquals(await dialling instanceof NotServedError, false);
    });
  });
}

describe("protocols", () => {
  it("accept fragmented names and survive invalid ones", async () => {
    const network = memoryNetwork();
    const protocols = new Protocols(network.transport("a:1"));
    const arrivals = new Arrivals(protocols.transport("hello"));
    await using peer = network.transport("b:1");
    const conn = await peer.dial("a:1");
    for (const byte of named("hello", Uint8Array.of(7))) await conn.write(Uint8Array.of(byte));
    assertEquals(await readExactly(await arrivals.conn(), 1), Uint8Array.of(7));
    assertEquals(await conn.read(), Uint8Array.of(0));

    for (const bytes of [[0xcf], [0xcf, 5, 104], [0xcf, 0], [0xcf, 2, 0xff, 0xfe], [0xce], [1]]) {
      peer.send("a:1", Uint8Array.from(bytes));
      const hostile = await peer.dial("a:1");
      await hostile.write(Uint8Array.from(bytes));
      await hostile.close();
    }
    const next = await peer.dial("a:1");
    await next.write(named("hello"));
    (await arrivals.conn()).abort();
    await protocols.close();
  });

  it("require a valid name that is not already open", async () => {
    const protocols = new Protocols(memoryNetwork().transport("a:1"));
    const hello = protocols.transport("hello");
    assertThrows(() => protocols.transport("hello"), Error, "must be closed");
    for (const name of ["", "Hello", "a b", ":raft", "é", "x".repeat(64)]) {
      assertThrows(() => protocols.transport(name), Error, "must match");
    }
    await hello.close();
    protocols.transport("hello");
    await protocols.close();
    assertThrows(() => protocols.transport("hello"), Error, "closed");
  });
});
