// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { describe, it } from "node:test";
import { fuzzInput } from "../../gossip/swim/wire/_harness_fuzz.ts";
import { seeded } from "../../kit/pure/_harness_seeded.ts";
import { CIPHERS, keyPairOf, noiseTargets } from "./_harness_fuzz.ts";
import { TAG_BYTES } from "./cipher_state.ts";
import { deriveKey } from "./keys.ts";
import { NoiseHandshake } from "./noise.ts";
import cacophony from "./testdata/cacophony.json" with { type: "json" };

describe("Noise", () => {
  for (const cipher of CIPHERS) {
    it(`reproduces Cacophony's vector for ${cipher}`, () => {
      const vector = cacophony.vectors.find((one) => one.protocol_name.includes(cipher))!;
      const pairs = [vector.init_ephemeral, vector.resp_ephemeral].map(keyPairOf);
      const ends = pairs.map(() =>
        new NoiseHandshake(cipher, decodeHex(vector.init_psks[0]!), decodeHex(vector.init_prologue))
      );
      vector.messages.slice(0, 2).forEach(({ payload, ciphertext }, at) => {
        assertEquals(encodeHex(ends[at]!.write(decodeHex(payload), pairs[at])), ciphertext);
        assertEquals(encodeHex(ends[1 - at]!.read(decodeHex(ciphertext))!), payload);
      });
      const sessions = ends.map((end) => end.split());
      vector.messages.slice(2).forEach(({ payload, ciphertext }, at) => {
        const sealed = new Uint8Array(payload.length / 2 + TAG_BYTES);
        sessions[at % 2]!.sending.encrypt(decodeHex(payload), sealed, 0);
        assertEquals(encodeHex(sealed), ciphertext);
        assertEquals(encodeHex(sessions[1 - at % 2]!.receiving.decrypt(sealed)!), payload);
      });
    });
  }

  it("finds ChaChaPoly on Deno and Node", { skip: "Bun" in globalThis }, () => {
    assertEquals(CIPHERS, ["AESGCM", "ChaChaPoly"]);
  });

  it("stretches a secret to the key that Python's hashlib derives", () => {
    assertEquals(
      encodeHex(deriveKey("sécret", "raft")),
      "1f4145ed2c4c1d5c256fb5eadb2c820b64b94648d99e4e6ba392223320b0d4d1",
    );
  });

  for (const target of noiseTargets) {
    it(`accepts only authentic bytes: ${target.name}, seed 1`, () => {
      const random = seeded(1);
      for (const seed of target.seeds) target.run(seed, random);
      for (let i = 0; i < 150; i++) target.run(fuzzInput(target.seeds, random), random);
    });
  }
});
