// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertRejects } from "@std/assert";
import type { DnsResolver } from "./dns_resolver.ts";
import { resolveAll } from "./resolve_all.ts";

/** A query that hangs and ignores its signal. */
const never = () => new Promise<never>(() => {});
const none = () => Promise.reject(Object.assign(new Error("queryA ENODATA"), { code: "ENODATA" }));
const unresponsive: DnsResolver = { resolve4: never, resolve6: never, resolveSrv: never };
const resolvingTo = (...addresses: string[]) => () => Promise.resolve(addresses);

describe("an unresponsive DNS server", { timeout: 10_000 }, () => {
  it("resolveAll() returns one family's addresses when the other query hangs", async () => {
    const v4 = { ...unresponsive, resolve4: resolvingTo("10.0.0.1") };
    assertEquals(await resolveAll(["a.test:1"], { resolver: v4 }), ["10.0.0.1:1"]);
    const v6 = { ...unresponsive, resolve6: resolvingTo("2001:db8::1") };
    assertEquals(await resolveAll(["a.test:1"], { resolver: v6 }), ["[2001:db8::1]:1"]);
  });

  it("resolveAll() waits for a late family when the other one has no address", async () => {
    const late = () =>
      new Promise<string[]>((resolve) => setTimeout(() => resolve(["2001:db8::1"]), 400));
    for (const resolve4 of [none, resolvingTo()]) {
      const resolver = { ...unresponsive, resolve4, resolve6: late };
      assertEquals(await resolveAll(["a.test:1"], { resolver }), ["[2001:db8::1]:1"]);
    }
  });

  it("resolveAll() falls back to the hosts file", async () => {
    const resolver = { ...unresponsive, lookup: resolvingTo("10.0.0.9") };
    assertEquals(await resolveAll(["a.test:1"], { resolver }), ["10.0.0.9:1"]);
  });

  it("resolveAll() aborts on its signal when every query hangs", async () => {
    const controller = new AbortController();
    const resolver = { ...unresponsive, lookup: never };
    const found = resolveAll(["a.test:1"], { resolver, signal: controller.signal });
    controller.abort(new Error("enough"));
    await assertRejects(() => found, Error, "enough");
  });
});
