// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { decodeStream } from "../wire/codec.ts";
import { block, Solo, source, TAG } from "./_harness.ts";
import { FaultWorld, type Process } from "./_harness_world.ts";

const SEEDS = [1, 2, 3, 4, 5, 6];

/** Injects a minute of seeded random faults. */
function rough(seed: number): FaultWorld {
  const w = new FaultWorld({
    seed,
    replays: true,
    settings: { compactThreshold: 4, maxPacketBytes: [512, 700, 1400][seed % 3]! },
  });
  const nodes: Process[] = [...w.form(5 + (seed % 4))];
  w.loss = 0.3 * w.random();
  w.duplicates = 0.2;
  w.delayMs = [1, 10 ** w.below(5)];
  const alive = (): readonly Process[] =>
    nodes.filter(({ up, core }) => up && !core.localNode.left);
  for (let i = 0; i < 80; i++) {
    const some = alive();
    const one = some[w.below(some.length)]!;
    const dice = w.random();
    if (dice < 0.5) {
      for (let k = w.below(6); k >= 0; k--) {
        w.write(one, `k${w.below(6)}`, w.random() < 0.5 ? undefined : `${w.below(4)}`);
      }
    } else if (dice < 0.56) w.stall(one, 2000 + w.random() * 58_000);
    else if (dice < 0.62 && some.length > 3) {
      w.crash(one);
      // A fresh clock, one that went back, one that stands still, one that runs ten years ahead.
      const { generation } = one.core.localNode;
      const shift = [1, -1, 0, 315_360_000_000][w.below(4)]!;
      const again = w.add(one.id, { generation: Math.max(1, generation + shift) });
      w.join(again, [some.find((other) => other !== one)!]);
      nodes.push(again);
    } else if (dice < 0.66 && some.length > 4) w.leave(one);
    else if (dice < 0.78) {
      const cut = 1 + w.below(some.length - 1);
      w.part(some.slice(0, cut), some.slice(cut), w.random() < 0.4);
    } else if (dice < 0.86) w.heal();
    else if (dice < 0.9) {
      const fresh = w.add(`m${i}`);
      w.join(fresh, [one]);
      nodes.push(fresh);
    }
    w.run(w.random() * 1500);
  }
  return w;
}

/** Extends Bun's 5 s default timeout for slow tests. */
const LONG = { timeout: 120_000 };

describe("scuttlebutt() under faults", () => {
  for (const seed of SEEDS) {
    it(
      `keeps its invariants after every step, converges and quiesces (seed ${seed})`,
      LONG,
      () => {
        const w = rough(seed);
        w.heal();
        w.loss = 0;
        w.duplicates = 0;
        w.delayMs = [1, 5];
        // Wait for in-flight messages and paused nodes. Retry interrupted joins, as a `Node` does.
        w.run(60_000);
        const up = w.processes.filter((proc) => proc.up && !proc.core.localNode.left);
        for (const proc of up) {
          if (proc.core.peers.length < up.length) {
            w.join(
              proc,
              up.filter((one) => one !== proc).slice(0, 3),
            );
          }
        }
        w.until(() => w.agreed, 60_000, 200);
        w.check();
        for (const owner of up) {
          for (const { core } of up) {
            assertEquals(
              core.node(owner.id)!.entries,
              owner.core.localNode.entries,
              "replicas converge",
            );
          }
        }
        w.run(60_000);
        w.blocks = 0;
        w.run(10_000);
        assertEquals(w.blocks, 0, "no deltas remain");
        assert(w.agreed, "no running node is down");
        assert(w.replay() > 1000, "replay is deterministic");
      },
    );
  }

  it(
    "heals a partition longer than the expiry through its seeds",
    LONG,
    () => {
      const w = new FaultWorld({ seed: 9, settings: { downExpiryMs: 160_000 }, checks: false });
      const nodes = w.form(10);
      w.part(nodes.slice(0, 3), nodes.slice(3));
      w.run(500_000);
      assert(
        nodes.slice(3).every(({ core }) => core.nodes().length === 7),
        "the minority has expired",
      );
      w.heal();
      w.until(() => w.agreed, 120_000, 500);
      w.check();
    },
  );

  it(
    "two processes with the same name and generation keep running and report the conflict",
    LONG,
    () => {
      const w = new FaultWorld({ seed: 10 });
      const nodes = w.form(4);
      const twin = w.add("n2", { generation: nodes[2]!.core.localNode.generation });
      w.write(twin, "k", "twin");
      w.join(twin, [nodes[0]!]);
      w.run(60_000);
      const conflicts = [...nodes[2]!.events, ...twin.events].filter(({ type }) =>
        type === "conflict"
      );
      assert(conflicts.length >= 2 && conflicts.length < 20, `${conflicts.length}`);
      assert(conflicts.some((event) => "persistent" in event && event.persistent));
    },
  );

  const leave = (w, proc) => w.operate(proc, (operation) => ({ type: "leave", operation }));
  for (const seed of [1, 2, 3]) {
    it(`a node has its name again a few rounds after its namesake left, seed ${seed}`, () => {
      const w = new FaultWorld({ seed });
      const nodes = w.form(4);
      const twins = [nodes[2], w.add("n2")];
      w.join(twins[1], [nodes[0]]);
      w.run(15_000);
      const [loser, ...others] = twins.filter(({ core }) => core.stats.hasLostName);
      assertEquals(others, []);
      const winner = twins.find((one) => one !== loser);
      const holder = () => nodes[0].core.peers.find(({ name }) => name === "n2")?.addr;
      assertEquals(holder(), winner.address);
      leave(w, winner);
      w.run(200);
      w.crash(winner);
      w.until(() => holder() === loser.address, 5_000);
      assertEquals(loser.core.stats.hasLostName, false);
    });
  }

  it("a node that lost its name has it again once all who knew its namesake are gone", () => {
    const w = new FaultWorld({ seed: 1 });
    const nodes = w.form(3);
    const all = [...nodes, w.add("n2")];
    w.join(all[3], [nodes[0]]);
    w.run(15_000);
    const loser = all.find(({ core }) => core.stats.hasLostName);
    for (const one of all) if (one !== loser) w.crash(one);
    w.run(55_000);
    assertEquals(loser.core.stats.hasLostName, true);
    w.run(10_000);
    assertEquals(loser.core.stats.hasLostName, false);
  });

  for (const keys of [3_000, 9_000]) {
    it(`a leave delivers the last writes of a node with ${keys} large keys`, () => {
      const w = new FaultWorld({ seed: 4 });
      const [reader, writer] = w.form(2);
      for (let i = 0; i < keys; i++) w.write(writer, `shard/${i}`, "x".repeat(keys / 10));
      w.write(writer, "checkpoint", "42");
      leave(w, writer);
      w.run(500);
      assertEquals(reader.core.node("n1").version, writer.core.localNode.version);
    });
  }
});

describe("a leave to a peer of release 0.9.0, which acknowledges any leave", () => {
  /** Runs the writer's leave, and returns its outcome and the number of its exchanges. */
  function leaveOf(writer, reader, isOld, failsAfter = Infinity) {
    writer.leave();
    let exchanges = 0;
    for (let next; (next = writer.of("exchange")[0]); exchanges++) {
      const { exchange, bytes } = next;
      if (exchanges >= failsAfter) {
        writer.step({ type: "exchangeFailed", exchange, reason: "reset" });
        continue;
      }
      const replies = reader.request(...decodeStream(bytes, TAG));
      const ack = { type: "leaveAck", source: source("r"), known: 2, exchange };
      writer.respond(exchange, ...isOld ? [ack] : replies);
    }
    return { outcome: [...writer.of("done"), ...writer.of("failed")][0].type, exchanges };
  }

  function pairOf(keys) {
    const [writer, reader] = [new Solo({ id: "w" }), new Solo({ id: "r" })];
    writer.delta(block("r", []));
    reader.delta(block("w", []));
    for (let i = 0; i < keys; i++) writer.upsert(`shard/${i}`, "x".repeat(1_000));
    return [writer, reader];
  }

  for (const keys of [10, 300, 5_000]) {
    it(`delivers the last writes of a node with ${keys} kB of keys`, () => {
      const [writer, reader] = pairOf(keys);
      assertEquals(leaveOf(writer, reader, true).outcome, "done");
      assertEquals(reader.core.node("w").version, writer.core.localNode.version);
    });
  }

  it("fails if the peer may lack them", () => {
    assertEquals(leaveOf(...pairOf(300), true, 1).outcome, "failed");
    assertEquals(leaveOf(...pairOf(5_000), true, 2).outcome, "failed");
  });

  it("costs a current peer that has them no second exchange", () => {
    const [writer, reader] = pairOf(300);
    for (let from = 0; from < 300; from += 50) {
      reader.delta(block("w", writer.core.localNode.entries.slice(from, from + 50), { from }));
    }
    assertEquals(leaveOf(writer, reader, false), { outcome: "done", exchanges: 1 });
  });
});
