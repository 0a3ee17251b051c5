// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { it } from "node:test";
import { OwnedData } from "./owned_data.ts";

it("at most 64 MiB of a partition's changes wait for a stalled engine", async () => {
  const { promise, resolve } = Promise.withResolvers();
  const data = new OwnedData({ connect: () => ({ append: () => promise }) }, 0, 1);
  const writes = [["key", "x".repeat(2 ** 20)]];
  assertEquals(Array.from({ length: 70 }, () => data.append(1, writes)).indexOf("overloaded"), 64);
  await resolve(true);
  assertEquals(await data.append(1, writes), true);
});
