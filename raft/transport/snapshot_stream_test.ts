// @ts-nocheck: test code
import { assert } from "@std/assert";
import { describe, it } from "node:test";
import { memoryNetwork } from "../../transport/memory/memory.ts";
import { end, stored } from "./_harness.ts";

describe("raft transport snapshots", () => {
  it("leak no listeners on the transport's abort signal", async () => {
    const listeners = new Map<AbortSignal, number>();
    const { prototype } = AbortSignal;
    const counted = (by: number, inner: (...args: never[]) => void) =>
      function (this: AbortSignal, ...args: unknown[]) {
        listeners.set(this, (listeners.get(this) ?? 0) + by);
        inner.apply(this, args as never[]);
      };
    const spies = {
      addEventListener: counted(1, prototype.addEventListener),
      removeEventListener: counted(-1, prototype.removeEventListener),
    };
    const network = memoryNetwork();
    const a = end({ transport: network.transport("a:1"), id: "a", address: "a:1" });
    const b = end({ transport: network.transport("b:1"), id: "b", address: "b:1" });
    a.raft.members(new Map([["b", "b:1"]]));
    const meta = await stored(a.snapshots, 1_000);
    Object.assign(prototype, spies);
    try {
      for (let i = 0; i < 5; i++) {
        await a.raft.sendSnapshot(
          { type: "snapshot", from: "a", to: "b", term: 3, meta },
          (offset) => a.snapshots.read(meta.id, { offset }),
        );
      }
    } finally {
      for (const name of Object.keys(spies)) Reflect.deleteProperty(prototype, name);
    }
    assert(Math.max(...listeners.values()) < 5, `${[...listeners.values()]}`);
    await a.raft.close();
    await b.raft.close();
  });
});
