// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Replica } from "./replica.ts";
import { chunksOf } from "./snapshot.ts";
import { Usage } from "../memory/usage.ts";

describe("the chunks of a snapshot", () => {
  /** All its keys share a bucket. */
  function crowdedReplica() {
    const replica = new Replica(true, new Usage(), () => 7);
    for (const key of "abc") replica.entries.apply(`s\0${key}`, "汉".repeat(800_000), 1);
    replica.entries.apply("s\0small", "1", 1);
    return replica;
  }
  const keysOf = (chunks) =>
    [...chunks].map(({ entries }) => entries.map(([key]) => key.slice(2)).join()).filter(Boolean);

  it("join a large entry with no other", () => {
    assertEquals(keysOf(chunksOf(crowdedReplica(), () => 1_000)).sort(), ["a", "b", "c", "small"]);
  });

  it("read a large entry when its chunk is due", () => {
    const replica = crowdedReplica();
    const chunks = chunksOf(replica, () => 1_000);
    assertEquals(keysOf([chunks.next().value]), ["small"]);
    replica.entries.apply("s\0a", null, 2);
    replica.entries.apply("s\0b", null, 2);
    replica.entries.apply("s\0c", "new", 2);
    assertEquals([...chunks].flatMap(({ entries }) => entries), [["s\0c", "new", 2]]);
  });
});
