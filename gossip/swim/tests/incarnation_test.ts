// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { beforeEach, describe, it } from "node:test";
import { VSN } from "./_harness_solo.ts";
import { parseAddress } from "../members/address.ts";
import { Awareness } from "../detection/awareness.ts";
import { Tombstones } from "../members/tombstones.ts";
import { ConflictReports } from "../members/conflicts.ts";
import { Dissemination } from "../dissemination/dissemination.ts";
import { LEFT } from "../members/member.ts";
import { MemberTable } from "../members/member_table.ts";
import { swimSettings } from "../options.ts";
import { MAX_INCARNATION, Self } from "../members/self.ts";
import { Turn } from "../turn.ts";
import { Admission } from "../members/admission.ts";
import { AliveTransitions } from "../members/alive_transitions.ts";
import { FailureTransitions } from "../members/failure_transitions.ts";
import { Refuter } from "../members/refuter.ts";
import { PacketCodec } from "../wire/packet.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

const endpoint = parseAddress("10.0.0.1:8080")!;

describe("A node near the maximum incarnation", () => {
  const random = seeded(1);
  const settings = swimSettings();
  const ignore = () => {};
  let self: Self;
  let table: MemberTable;
  let alive: AliveTransitions;
  let failures: FailureTransitions;
  let refuter: Refuter;

  // Reaching this incarnation would take a million forged messages.
  beforeEach(() => {
    const turn = new Turn(0, random);
    self = new Self({ name: "me", endpoint, generation: 1, announce: false });
    table = new MemberTable(random);
    const shared = { turn, settings, self, table };
    const parts = {
      ...shared,
      dissemination: new Dissemination({ ...shared, codec: new PacketCodec({ random }) }),
      awareness: new Awareness(8),
      tombstones: new Tombstones(0, 0),
      conflicts: new ConflictReports(turn),
      events: { joined: ignore, updated: ignore, left: ignore, evicted: ignore },
      verify: ignore,
    };
    refuter = new Refuter(parts);
    alive = new AliveTransitions({ ...parts, refuter, admission: new Admission(parts) });
    failures = new FailureTransitions({ ...parts, refuter });
    self.raiseIncarnation(MAX_INCARNATION - 3);
    alive.bootstrap();
  });

  it("never exceeds the maximum that peers accept", () => {
    for (let i = 0; i < 5; i++) {
      const { incarnation } = table.named("me")!;
      const meta = Uint8Array.of(1);
      alive.apply({ type: "alive", node: "me", ...endpoint, incarnation, meta, vsn: VSN });
    }
    assertEquals(table.named("me")!.incarnation, MAX_INCARNATION);
  });

  it("can still leave", () => {
    self.raiseIncarnation(MAX_INCARNATION);
    refuter.refute(0);
    self.leaving = true;
    failures.dead({ type: "dead", node: "me", from: "me", incarnation: MAX_INCARNATION });
    assertEquals(table.named("me")!.state, LEFT);
  });
});
