// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { generationTag } from "../members/generation.ts";
import type { StateMessage } from "../messages.ts";
import {
  decodeLocalState,
  decodeStateMessage,
  encodeLocalState,
  encodeStateMessage,
} from "../wire/ckit.ts";
import { alive, type Sent, Solo } from "./_harness_solo.ts";

const SEED = 20261230;
const P = alive("p", "10.0.1.1:8080", { meta: generationTag(7) });

const declaration = (time: number, v?: string, generation = 7): StateMessage => ({
  nodeName: "p",
  newState: 1,
  time: BigInt(time),
  ...(v !== undefined && { tags: { json: JSON.stringify({ v }), time: BigInt(time), generation } }),
});
const declared = (sent: readonly Sent[]) =>
  sent.flatMap(({ message }) =>
    message.type === "user" ? [decodeStateMessage(message.payload)] : []
  );
const tagsOf = (it: Solo, name: string) => it.core.peers.find((peer) => peer.name === name)?.tags;

function withPeer(options = {}): Solo {
  const it = new Solo({ announceGeneration: true, ...options });
  it.receive(P);
  it.drain();
  return it;
}

describe("SwimCore tags", () => {
  it("round-trip in state messages and local states", async () => {
    const time = fc.bigInt(0n, 2n ** 64n - 1n);
    const generation = fc.option(fc.maxSafeNat(), { nil: undefined });
    const tags = fc.record({ json: fc.string({ unit: "binary" }), time, generation });
    await fc.assert(
      fc.property(time, tags, (time, tags) => {
        const message = { nodeName: "p", newState: 1, time, tags: { ...tags } };
        assertEquals(decodeStateMessage(encodeStateMessage(message)), message);
        const state = { currentTime: time, nodeStates: [message, declaration(1), message] };
        assertEquals(decodeLocalState(encodeLocalState(state)), state);
      }),
      { seed: SEED },
    );
  });

  it("converge in any order of declarations, some stripped by relays or of another generation", async () => {
    const all = [
      declaration(1, "old"),
      declaration(2),
      declaration(2, "new"),
      declaration(3),
      declaration(3, "former", 6),
    ];
    await fc.assert(
      fc.property(
        fc.shuffledSubarray(all, { minLength: all.length }),
        fc.boolean(),
        (order, byGossip) => {
          const it = withPeer();
          for (const one of order) {
            if (byGossip) it.declare(one);
            else it.pushPull([], { currentTime: 3n, nodeStates: [one] });
          }
          assertEquals(tagsOf(it, "p"), { v: "new" });
          assertEquals(declared(it.drain()).at(-1), { ...declaration(2, "new"), time: 3n });
          assertEquals(declared([...order.flatMap((one) => it.declare(one)), ...it.drain()]), []);
        },
      ),
      { seed: SEED, numRuns: 40 },
    );
  });

  it("that arrive before the node are shown only if it has their generation", () => {
    for (const generation of [6, 7]) {
      const it = new Solo();
      it.declare(declaration(1, "early", generation));
      it.receive(P);
      assertEquals(tagsOf(it, "p"), generation === 7 ? { v: "early" } : undefined);
    }
  });

  it("that are invalid are refused, and the declared state is kept", () => {
    for (const [json, time] of [["[]", 1n], ['{"v":1}', 1n], ['{"v":"future"}', 2n]] as const) {
      const it = withPeer();
      it.declare({ ...declaration(1), tags: { json, time, generation: 7 } });
      assertEquals(
        [it.core.peers[1]!.state, tagsOf(it, "p"), it.refusals],
        ["participant", undefined, ["tags"]],
      );
    }
  });

  it("leave the metadata to the generation, and are declared again with a refutation", () => {
    const it = withPeer();
    it.core.setTags!({ v: "1" });
    assert(it.core.deadline <= it.now);
    const [first] = declared(it.drain());
    assertEquals(it.record("me")!.meta, generationTag(5));
    const dead = { type: "dead", node: "me", incarnation: 1, from: "p" } as const;
    const [again] = declared([...it.receive(dead), ...it.drain()]);
    assertEquals(again!.tags, { json: '{"v":"1"}', time: again!.time, generation: 5 });
    assert(again!.time > first!.time);
  });

  it("of the local name are corrected if they could prevail", () => {
    const it = withPeer();
    it.core.setTags!({ v: "mine" });
    const { time } = declared(it.drain())[0]!;
    const claim = (v: string, at: bigint) =>
      declared([
        ...it.declare({ ...declaration(Number(at), v, 5), nodeName: "me", newState: 0 }),
        ...it.drain(),
      ]);
    assertEquals([claim("mine", time), claim("other", time - 1n)], [[], []]);
    assertEquals(claim("other", time)[0]!.tags!.json, '{"v":"mine"}');
  });

  it("that exceed a relay's packets do not block its queue", () => {
    const it = withPeer({ maxPacketBytes: 512 });
    const sent = [...it.declare(declaration(1, "x".repeat(500))), ...it.drain()];
    assertEquals([declared(sent)[0], tagsOf(it, "p")?.v?.length], [declaration(1), 500]);
  });
});

describe("SwimCore fingerprints", () => {
  it("round-trip with and without tags", async () => {
    const fingerprints = fc.integer({ min: 0, max: 2 ** 32 - 1 });
    await fc.assert(
      fc.property(fingerprints, fc.constantFrom("v", undefined), (fingerprint, tag) => {
        const message = { ...declaration(1, tag), fingerprint };
        assertEquals(decodeStateMessage(encodeStateMessage(message)), message);
      }),
      { seed: SEED },
    );
  });

  it("survive a relay that drops them, and end with their declaration", () => {
    const it = withPeer();
    const whole = { ...declaration(1), fingerprint: 9 };
    const known = [declaration(1), whole, declaration(1), declaration(2), whole].map((message) => {
      it.declare(message);
      return it.core.fingerprintOf("p");
    });
    assertEquals(known, [undefined, 9, 9, undefined, undefined]);
  });

  it("are corrected if an earlier process declared another at the same time", () => {
    const it = withPeer();
    const reply = (message) => declared([...it.declare(message), ...it.drain()]);
    const [own] = reply({ ...declaration(1), nodeName: "me" });
    assertEquals(reply(own), []);
    assert(reply({ ...own, fingerprint: 9 })[0].time > own.time);
  });
});
