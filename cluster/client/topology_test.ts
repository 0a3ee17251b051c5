// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { settled } from "../http/_harness.ts";
import { changeBetween, type TopologyMessage } from "../member/routing/topology.ts";
import { plain } from "./_harness.ts";
import { Cache } from "./cache.ts";
import { readMessages } from "./messages.ts";
import type { ClusterView } from "./mod.ts";
import { applyMessage, UnusableResponseError } from "./topology.ts";

/** What one member saw while others joined, crashed and left. */
async function history(): Promise<ClusterView[]> {
  const options = { hooks: { partitionAssigned() {} }, evictAfterMs: 10_000 };
  const { a, coordination } = await settled(["a"], options);
  const views = Array.fromAsync(a.watch());
  const { b } = await settled(["Z", "ü", "__proto__"], options, coordination);
  coordination.crash("Z");
  await coordination.advance(15_000);
  await b.leave();
  await a.close();
  return await views;
}

function received(before: ClusterView | undefined, after: ClusterView): TopologyMessage {
  const rest = {
    cluster: "x",
    hash: "md5",
    agreed: true,
    current: true,
    whole: before === undefined,
  };
  return JSON.parse(JSON.stringify({ ...rest, ...changeBetween(before, after) }));
}

describe("views on their way to a client", () => {
  it("arrive as they were, whichever are skipped and wherever the stream is cut", async () => {
    const views = await history();
    await fc.assert(
      fc.property(fc.subarray(views), fc.integer({ min: 7, max: 999 }), async (some, size) => {
        const bytes = new TextEncoder().encode(
          some.map((view, i) => `data: ${JSON.stringify(received(some[i - 1], view))}\n\n`).join(
            "",
          ),
        );
        let at = 0;
        const body = new ReadableStream({
          pull: (sink) =>
            at < bytes.length ? sink.enqueue(bytes.slice(at, at += size)) : sink.close(),
        });
        const got: ClusterView[] = [];
        const response = new Response(body, { headers: { "content-type": "text/event-stream" } });
        await readMessages(
          response,
          () => {},
          (message) => got.push(applyMessage(got.at(-1), message).view),
        );
        assertEquals(got.map(plain), some.map(plain));
      }),
      { seed: 112, numRuns: 30 },
    );
  });

  it("the cache keeps the newest view, or without consensus the last one under an increasing version", async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray(await history()), fc.boolean(), (views, agreed) => {
        const cache = new Cache("x");
        for (const view of views) {
          const before = cache.view;
          cache.offer({ cluster: "x", hash: "md5", current: true, agreed, view });
          if (agreed) assert(cache.view === (view.version > before.version ? view : before));
          else {
            assert(
              cache.view.partitions === view.partitions && cache.view.version > before.version,
            );
          }
        }
      }),
      { seed: 113 },
    );
  });

  it("an arbitrarily corrupted message is rejected or yields a valid view", async () => {
    const view = (await history()).at(-9)!;
    await fc.assert(
      fc.property(
        fc.array(fc.nat(), { minLength: 1, maxLength: 4 }),
        fc.jsonValue({ maxDepth: 1 }),
        (path, value) => {
          const message = received(undefined, view);
          let part = message as unknown as Record<string, unknown>;
          for (const [i, step] of path.entries()) {
            const name = Object.keys(part)[step % Object.keys(part).length]!;
            if (i === path.length - 1 || typeof part[name] !== "object") part[name] = value;
            else part = part[name] as typeof part;
            if (part[name] === value) break;
          }
          try {
            const { members, partitions } = applyMessage(undefined, message).view;
            return partitions.every(({ id, replicas }, i) =>
              id === i && replicas.every((one) => members.includes(one))
            );
          } catch (error) {
            return error instanceof UnusableResponseError;
          }
        },
      ),
      { seed: 114, numRuns: 1_000 },
    );
  });
});
