// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertRejects, assertThrows } from "@std/assert";
import { memoryNetwork } from "./memory/memory.ts";
import { shareTransport } from "./shared.ts";
import { UnreachableError } from "./transport.ts";

describe("shareTransport()", () => {
  it("refuses traffic on a closed protocol while the other continues", async () => {
    const network = memoryNetwork();
    const peer = network.transport("b:1");
    peer.serve({ packet: () => {}, connection: (conn) => conn.close() });
    const { gossip, raft } = shareTransport(network.transport("a:1"));
    await gossip.close();
    await assertRejects(() => gossip.dial("b:1"), UnreachableError, "closed");
    assertThrows(() => gossip.serve({ packet: () => {}, connection: () => {} }), Error, "closed");
    await (await raft.dial("b:1")).close();
    await raft.close();
    await assertRejects(() => raft.dial("b:1"), UnreachableError, "closed");
    await peer.close();
  });
});
