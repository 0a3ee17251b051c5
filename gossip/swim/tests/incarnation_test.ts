import { assertEquals } from "@std/assert";
import { beforeEach, describe, it } from "node:test";
import { VSN } from "./_harness_solo.ts";
import { parseAddress } from "../members/address.ts";
import { Awareness } from "../detection/awareness.ts";
import { CollectedNames } from "../members/tombstones.ts";
import { ConflictReports } from "../members/conflicts.ts";
import { Dissemination } from "../dissemination/dissemination.ts";
import { LEFT } from "../members/member.ts";
import { MemberTable } from "../members/member_table.ts";
import { swimSettings } from "../options.ts";
import { MAX_INCARNATION, Self } from "../members/self.ts";
import { Turn } from "../turn.ts";
import { Verdicts } from "../members/transitions.ts";
import { PacketCodec } from "../wire/packet.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

const endpoint = parseAddress("10.0.0.1:8080")!;

describe("Verdicts about a node whose incarnations are nearly used up", () => {
  const random = seeded(1);
  const settings = swimSettings();
  const ignore = () => {};
  let self: Self;
  let table: MemberTable;
  let verdicts: Verdicts;

  // A liar needs a million messages to bring a node there.
  beforeEach(() => {
    const turn = new Turn(0, random);
    self = new Self({ name: "me", endpoint, generation: 1, announce: false });
    table = new MemberTable(random);
    const shared = { turn, settings, self, table };
    verdicts = new Verdicts({
      ...shared,
      dissemination: new Dissemination({ ...shared, codec: new PacketCodec({ random }) }),
      awareness: new Awareness(8),
      collected: new CollectedNames(0, 0),
      conflicts: new ConflictReports(turn),
      events: { joined: ignore, updated: ignore, left: ignore, evicted: ignore },
      ask: ignore,
    });
    self.raiseIncarnation(MAX_INCARNATION - 3);
    verdicts.bootstrap();
  });

  it("never raise it beyond what others believe", () => {
    for (let i = 0; i < 5; i++) {
      const { incarnation } = table.named("me")!;
      const meta = Uint8Array.of(1);
      verdicts.alive({ type: "alive", node: "me", ...endpoint, incarnation, meta, vsn: VSN });
    }
    assertEquals(table.named("me")!.incarnation, MAX_INCARNATION);
  });

  it("let it leave", () => {
    self.raiseIncarnation(MAX_INCARNATION);
    verdicts.refute(0);
    self.leaving = true;
    verdicts.dead({ type: "dead", node: "me", from: "me", incarnation: MAX_INCARNATION });
    assertEquals(table.named("me")!.state, LEFT);
  });
});
