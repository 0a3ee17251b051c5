// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { collectNearLimit } from "./collector.ts";

const MIB = 1024 * 1024;

/** A process with these MiB outside the thread's heap, and of garbage and live buffers within it. */
function start(limitMib, otherMib) {
  const clock = new VirtualClock();
  const state = { clock, otherMib, garbageMib: 0, liveMib: 0, samples: 0, collections: 0 };
  state.stop = collectNearLimit(clock, limitMib * MIB, {
    usage: () => (state.samples++, {
      rss: (state.otherMib + state.garbageMib + state.liveMib) * MIB,
      heapTotal: state.garbageMib * MIB,
      external: state.liveMib * MIB,
    }),
    collect: () => (state.collections++, state.garbageMib = 0),
  });
  return state;
}

describe("the collector of a small container", () => {
  it("keeps garbage of 400 MiB a second below the limit", () => {
    const state = start(256, 120);
    for (let ms = 0; ms < 5_000; ms++) {
      state.garbageMib += 0.4;
      state.clock.run(1);
      assert(state.otherMib + state.garbageMib < 240, `${state.garbageMib} MiB after ${ms} ms`);
    }
  });

  it("forces no collection, and samples rarely, while there is room", () => {
    const state = start(512, 120);
    state.garbageMib = 90;
    state.clock.run(10_000);
    state.samples = 0;
    state.clock.run(5_400);
    assertEquals([state.collections, state.samples], [0, 10]);
  });

  it("follows a burst of 2 MiB a millisecond", () => {
    const state = start(256, 200);
    state.clock.run(45);
    for (let ms = 0; ms < 500; ms++) {
      state.garbageMib += 2;
      state.clock.run(1);
      assert(state.garbageMib <= 24, `${state.garbageMib} MiB after ${ms} ms`);
    }
  });

  it("collects again only after the thread has grown", () => {
    const state = start(256, 230);
    const collectionsAt = (liveMib) => {
      state.liveMib = liveMib;
      state.clock.run(1_000);
      return state.collections;
    };
    assertEquals([0, 15, 16, 31, 32, 2, 18].map(collectionsAt), [0, 0, 1, 1, 2, 2, 3]);
  });

  it("collects from 32 MiB below the limit, in containers below 2 GiB", () => {
    for (const limitMib of [256, 1024, 2047]) {
      const state = start(limitMib, limitMib - 100);
      const collectionsAt = (garbageMib) => {
        state.garbageMib = garbageMib;
        state.clock.run(1_000);
        return state.collections;
      };
      assertEquals([67, 68].map(collectionsAt), [0, 1]);
    }
  });

  it("samples every millisecond while the thread grows by 1 MiB in each", () => {
    const state = start(1024, 120);
    for (; state.samples < 2; state.clock.run(1)) state.liveMib = 1;
    state.samples = 0;
    for (let ms = 0; ms < 50; ms++, state.clock.run(1)) state.liveMib++;
    assertEquals(state.samples, 50);
  });

  it("does nothing in a container of 2 GiB, or without one", () => {
    for (const limitMib of [2048, Infinity]) {
      const { clock, samples } = start(limitMib, 3_000);
      assertEquals([clock.pending, samples], [0, 0]);
    }
  });

  it("leaves no timer once it is stopped", () => {
    const { clock, stop } = start(256, 220);
    clock.run(100);
    stop();
    assertEquals(clock.pending, 0);
  });
});
