// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { parseAddress } from "../members/address.ts";
import { generationTag } from "../members/generation.ts";
import type { Ping } from "../messages.ts";
import { alive, entry, type Sent, Solo } from "./_harness_solo.ts";

const SHARED = "10.0.1.1:8080";
const pings = (sent: readonly Sent[], node: string) =>
  sent.flatMap(({ message }) => message.type === "ping" && message.node === node ? [message] : []);
const ack = ({ seqNo }: Ping) => ({ type: "ack", seqNo, payload: undefined }) as const;
/** A core that sends no ordinary probes during a test. */
const quiet = () => new Solo({ probeIntervalMs: 1e9 });

describe("SwimCore, when two names have one address,", () => {
  it("keeps the one that acknowledges a ping, whichever was announced last", () => {
    for (const live of ["first", "second"]) {
      const it = quiet();
      const sent = [...it.receive(alive("first", SHARED)), ...it.receive(alive("second", SHARED))];
      assertEquals(it.names, ["first", "me", "second"]);
      it.receive(ack(pings(sent, live)[0]!));
      it.run(250);
      assertEquals(it.names, [live, "me"].sort());
    }
  });

  it("keeps both if both respond", () => {
    const it = quiet();
    const sent = it.receive(alive("first", SHARED), alive("second", SHARED));
    for (const name of ["first", "second"]) {
      it.receive(ack(pings(sent, name)[0]!));
      it.run(200);
    }
    assertEquals(it.names, ["first", "me", "second"]);
  });

  it("pings six times, and drops neither without an ack", () => {
    const it = quiet();
    it.receive(alive("first", SHARED), alive("second", SHARED), alive("other", "10.0.1.2:8080"));
    it.run(60_000);
    assertEquals(
      [pings(it.sent, "first").length, pings(it.sent, "other").length, it.names.length],
      [6, 0, 4],
    );
  });

  it("checks at most 64 addresses at a time", () => {
    const it = quiet();
    for (let i = 1; i <= 70; i++) {
      it.receive(alive(`a${i}`, `10.0.2.${i}:80`), alive(`b${i}`, `10.0.2.${i}:80`));
    }
    assertEquals(it.sent.filter(({ message }) => message.type === "ping").length, 2 * 64);
  });

  it("spares a node that moved or refuted after the ping", () => {
    const meta = generationTag(1);
    for (
      const update of [
        alive("first", "10.0.1.2:8080", { meta: generationTag(2) }),
        alive("first", SHARED, { meta: generationTag(2) }),
        alive("first", SHARED, { meta, incarnation: 2 }),
      ]
    ) {
      const it = quiet();
      const sent = it.receive(alive("first", SHARED, { meta }), alive("second", SHARED));
      it.receive(update, ack(pings(sent, "second")[0]!));
      it.run(250);
      assertEquals(it.names, ["first", "me", "second"]);
    }
  });

  it("never lists the one at the local address, and announces its death once that address responds", () => {
    const it = quiet();
    it.pushPull([entry("before", "10.0.0.1:8080", { incarnation: 3 }), entry("p", SHARED)]);
    it.drain();
    assertEquals([it.names, it.refusals], [["me", "p"], ["address"]]);
    const dead = () => it.sent.find(({ message }) => message.type === "dead")?.message;
    assertEquals(dead(), undefined);
    it.receive(ack(pings(it.sent, "me")[0]!));
    it.drain();
    assertEquals(dead(), { type: "dead", node: "before", incarnation: 3, from: "me" });
  });
});

describe("SwimCore, when an unknown node probes it,", () => {
  const { addr: sourceAddr, port: sourcePort } = parseAddress(SHARED)!;
  const probe: Ping = {
    type: "ping",
    seqNo: 1,
    node: "me",
    sourceAddr,
    sourcePort,
    sourceNode: "p",
  };

  it("starts at most one push/pull per probe interval", () => {
    const it = new Solo();
    for (let second = 0; second < 7; second++) {
      it.receive(probe);
      for (const { exchange } of it.of("exchange")) {
        it.input({ type: "exchangeFailed", exchange, reason: "refused" });
      }
      it.run(1_000);
    }
    assertEquals(it.of("exchange").map(({ to }) => to), [SHARED, SHARED]);
  });

  it("starts none during or after a join", () => {
    const it = new Solo();
    it.input({ type: "join", operation: 1, addresses: ["10.0.1.2:8080"] });
    it.receive(probe);
    const nodes = [entry("seed", "10.0.1.2:8080")];
    const state = { type: "pushPull", join: true, nodes, userState: new Uint8Array() } as const;
    it.input({ type: "response", exchange: 1, bytes: it.streams.seal(state, { label: false }) });
    it.receive(probe);
    assertEquals(it.of("exchange").length, 1);
  });
});

describe("SwimCore with one seed", () => {
  function probed(name: string, seeds: readonly string[]): readonly string[] {
    const it = new Solo({ name, pushPullIntervalMs: 0 });
    const nodes = [..."acdefgh"].map((name, i) => entry(name, `10.0.1.${i + 1}:8080`));
    const state = { type: "pushPull", join: true, nodes, userState: new Uint8Array() } as const;
    it.input({ type: "join", operation: 1, addresses: seeds });
    for (const { exchange } of it.of("exchange")) {
      it.input({ type: "response", exchange, bytes: it.streams.seal(state, { label: false }) });
    }
    it.answering = true;
    return it.run(70_000).flatMap(({ message }) => message.type === "ping" ? [message.node] : []);
  }

  it("gives it every second probe if it is the first other peer by name, and still probes all", () => {
    const targets = probed("b", [SHARED]);
    assertEquals([targets.length, new Set(targets).size], [14, 7]);
    assertEquals(targets.filter((name, i) => name !== "a" && targets[i - 1] !== "a"), []);
  });

  it("probes round robin otherwise, or with two seeds", () => {
    for (const targets of [probed("z", [SHARED]), probed("b", [SHARED, "10.0.1.2:8080"])]) {
      assertEquals(targets.filter((name) => name === "a").length, 2);
    }
  });
});
