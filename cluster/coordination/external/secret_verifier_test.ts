// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { holderOf } from "./controller_key.ts";
import { type SecretCheck, SecretVerifier } from "./secret_verifier.ts";

/** The secret `old`, by Python's `hashlib.scrypt`. */
const OLD = "scrypt1:0123456789abcdefghijkl:ApLZAmc8eROmQBFhMVQpaB8miaWuYDon7fe623Tme3U";

async function check(secrets: string[], stored?: string): Promise<SecretCheck> {
  const { promise, resolve } = Promise.withResolvers();
  const verifier = new SecretVerifier(secrets, resolve);
  return verifier.check(stored) ?? await promise.then(() => verifier.check(stored));
}

describe("the verifier of a secret", () => {
  it("matches any accepted secret, and is written for the primary one", async () => {
    assertEquals((await check(["old", "new"], OLD)).own, OLD);
    const { matches, own } = await check(["new", "old"], OLD);
    assertEquals(
      [matches, (await check(["new"], own)).matches, (await check(["old"], own)).matches],
      [true, true, false],
    );
    assertNotEquals((await check(["new"])).own, own);
  });

  it("refuses no process for a missing or unknown verifier", async () => {
    assert((await check(["old"])).matches);
    const verifier = new SecretVerifier([], () => {});
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const text = JSON.stringify({
          name: "",
          addr: "",
          id: "",
          term: 1,
          beat: 1,
          verifier: value,
        });
        return verifier.check(holderOf(new TextEncoder().encode(text))?.verifier).matches;
      }),
      { seed: 1 },
    );
  });
});
