// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { queue } from "../../cluster/services/messaging.ts";
import { QUEUE_POLICIES } from "../../cluster/services/queues/caller/send.ts";
import { STORE_POLICIES } from "../../cluster/store/caller/declarations.ts";
import { clusterOf, range } from "../../cluster/store/_harness.ts";
import { runtimeOf } from "../../cluster/store/wal/_harness.ts";
import { collectGarbage } from "../support/garbage.ts";

const MAX_RECENT = 2_048;

describe("a process forgets the policies whose handles are gone", () => {
  // The default policies need no commit.
  const declareStore = (member, name) => member.store(name, { maxBytes: Infinity });
  const declareQueue = (member, name) => queue(member, name, { perKey: {} });
  for (
    const [kind, key, declare, hold] of [
      ["stores", STORE_POLICIES, declareStore, (member) => [
        declareStore(member, "method").set,
        (declareStore(member, "plain"), member.store("plain")),
      ]],
      ["queues", QUEUE_POLICIES, declareQueue, (member) => [
        declareQueue(member, "method").add,
        (declareQueue(member, "plain"), queue(member, "plain")),
        void declareQueue(member, "worker").work(() => {}),
      ]],
    ]
  ) {
    it(`of ${kind}, apart from the latest`, async () => {
      const { world, members: [a] } = await clusterOf("a");
      const held = hold(a);
      for (const i of range(MAX_RECENT + 500)) declare(a, `${i}`);
      await world.advance(100);
      const { all } = runtimeOf(a).components.find(key);
      // A collector may keep a few, and runs finalizers in a later turn.
      for (let turn = 0; turn < 200 && all.size > MAX_RECENT + 20; turn++) {
        collectGarbage();
        await setImmediate();
      }
      assert(all.size <= MAX_RECENT + 20, `${all.size} are left`);
      const expected = ["method", "plain", "worker"].slice(0, held.length).concat("500");
      assertEquals(expected.filter((name) => !all.has(name)), []);
    });
  }
});
