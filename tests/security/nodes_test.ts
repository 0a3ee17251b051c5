// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { scuttlebutt } from "../../gossip/scuttlebutt/mod.ts";
import { swim } from "../../gossip/swim/mod.ts";
import { JoinError, Node } from "../../membership/mod.ts";
import { NEW, OLD, secretWarnings, Wire } from "../../transport/secure/_harness.ts";
import { memoryNetwork, shareTransport } from "../../transport/mod.ts";
import { eventually } from "../support/program.ts";
import { openRaft } from "./_harness.ts";

const TEXT = "a confidential text";
const addrOf = (host: number) => `10.0.0.${host}:1`;
/** Two nodes in the middle of a rotation. */
const ROTATING = [{ secret: OLD, acceptedSecrets: [NEW] }, { secret: NEW, acceptedSecrets: [OLD] }];

for (const gossip of [swim({ compression: false }), scuttlebutt()]) {
  describe(`a Node with ${gossip.name}`, () => {
    function world() {
      const network = memoryNetwork(), wire = new Wire();
      const node = (host: number, options: object = {}) =>
        new Node({
          name: `${TEXT} ${host}`,
          clusterName: "c",
          advertiseAddr: addrOf(host),
          gossip,
          logger: false,
          limits: { leaveTimeoutMs: 0 },
          transport: wire.tap(network.transport(addrOf(host))),
          ...options,
        });
      return { network, wire, node };
    }

    for (const hasSecret of [true, false]) {
      it(
        hasSecret
          ? "encrypts streams and packets, during a rotation too"
          : "is readable without a secret",
        async () => {
          const { wire, node } = world();
          await using a = node(1, hasSecret ? ROTATING[0] : {});
          await using b = node(2, hasSecret ? ROTATING[1] : {});
          await a.start();
          await b.start([addrOf(1)]);
          b.changeState("participant").catch(() => {});
          await eventually("the state has spread", () => a.peers[1]?.state === "participant");
          assertEquals(wire.shows(TEXT), !hasSecret);
          assertEquals([a, b].map(({ stats }) => stats.refused.secret), [undefined, undefined]);
        },
      );
    }

    it("refuses the streams and packets of strangers, and logs each kind once", async () => {
      const { network, node } = world(), logger = secretWarnings();
      await using a = node(1, { secret: OLD, logger });
      await a.start();
      for (const secret of [undefined, NEW]) {
        await using stranger = node(2, { secret });
        const reason = secret === undefined ? "needs the cluster's secret" : "has another secret";
        await assertRejects(() => stranger.start([addrOf(1)]), JoinError, `${addrOf(1)} ${reason}`);
      }
      await using raw = network.transport(addrOf(3));
      for (const length of [0, 1, 100]) raw.send(addrOf(1), new Uint8Array(length).fill(1));
      await eventually("all are refused", () => a.stats.refused.secret! >= 5);
      assertEquals(a.peers.length, 1);
      assertEquals(
        logger.lines,
        ["stream", "packet"].map((kind) => `refused a ${kind} without the cluster's secret`),
      );
    });
  });
}

describe("a RaftNode with a secret", () => {
  it("replicates in secret on a shared transport, and only to the voters that have it", async () => {
    const network = memoryNetwork(), wire = new Wire(), logger = secretWarnings();
    const voters = [1, 2, 3].map(addrOf);
    const shared = voters.map((addr) => shareTransport(wire.tap(network.transport(addr))));
    const open = (at: number, options: object) =>
      openRaft(voters[at]!, voters, {
        transport: shared[at]!.raft,
        electionTimeoutMs: 200,
        ...options,
      });
    await using a = await open(0, { ...ROTATING[0], logger });
    await using _b = await open(1, ROTATING[1]!);
    await using stranger = await open(2, {});
    await eventually("a command commits", () => a.propose(new TextEncoder().encode(TEXT)));
    await eventually("the stranger is refused", () => logger.lines.length > 0);
    assert(!wire.shows(TEXT));
    assertEquals(stranger.stats.transport.framesReceived, 0);
  });
});

describe("malformed secrets", () => {
  it("are rejected without being shown", async () => {
    for (
      const options of [
        { secret: "" },
        { secret: "hush\nhush" },
        { acceptedSecrets: ["hush"] },
        { secret: "hush", acceptedSecrets: [""] },
      ]
    ) {
      const errors = [
        assertThrows(
          () => new Node({ name: "a", clusterName: "c", advertiseAddr: addrOf(1), ...options }),
          TypeError,
          "ecret",
        ),
        await assertRejects(() => openRaft(addrOf(1), [addrOf(1)], options), TypeError, "ecret"),
      ];
      assert(!errors.join().includes("hush"));
    }
  });
});
