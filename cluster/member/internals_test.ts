// @ts-nocheck: test code
import { test } from "node:test";
import { assertNotStrictEquals, assertStrictEquals, assertThrows } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { internalsOf } from "./internals.ts";
import { Cluster, memory } from "../mod.ts";

test("a second copy of the accessor reaches the same internals", needs("read"), async () => {
  const path = "./internals.ts?copy";
  const copy = await import(path);
  assertNotStrictEquals(copy.internalsOf, internalsOf);
  await using cluster = await Cluster.join({ coordination: memory() });
  assertStrictEquals(copy.internalsOf(cluster, "test"), internalsOf(cluster, "test"));
});

test("a cluster from another package version is rejected with that version's name", () => {
  assertThrows(
    () => internalsOf({ [Symbol.for("@ck/cluster/internals")]: { release: "99.0.0" } }, "test"),
    TypeError,
    "another version of @ck/cluster (99.0.0)",
  );
});
