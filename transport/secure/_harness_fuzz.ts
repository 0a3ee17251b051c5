/** Fuzz targets of the decoders that read a peer's bytes before they are authenticated. */
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { createPrivateKey, createPublicKey } from "node:crypto";
import type { FuzzTarget } from "../../gossip/swim/wire/_harness_fuzz.ts";
import { joined } from "../../kit/pure/joined.ts";
import { type CipherName, CipherState, supportsChaChaPoly } from "./cipher_state.ts";
import { type KeyPair, NoiseHandshake } from "./noise.ts";
import { RecordOpener, sealRecords } from "./sealed_records.ts";

export const CIPHERS: readonly CipherName[] = supportsChaChaPoly()
  ? ["AESGCM", "ChaChaPoly"]
  : ["AESGCM"];
const KEY = new Uint8Array(32).fill(7);

/** The X25519 pair of a private key. */
export function keyPairOf(hex: string): KeyPair {
  const key = Buffer.from(`302e020100300506032b656e04220420${hex}`, "hex");
  const privateKey = createPrivateKey({ key, type: "pkcs8", format: "der" });
  return { privateKey, publicKey: createPublicKey(privateKey) };
}

/** Exactly the records before the first changed byte must open. */
function records(name: CipherName): FuzzTarget {
  const cipher = new CipherState(name, KEY);
  const plains = [1, 16, 300, 0].map((length) => new Uint8Array(length).fill(length));
  const sealed = plains.map((plain) => sealRecords(cipher, plain));
  const prefixes = sealed.map((_, at) => joined(sealed.slice(0, at + 1)));
  return {
    name: `noise records ${name}`,
    seeds: [...prefixes, joined(sealed.toReversed()), joined([sealed[0]!, ...sealed])],
    run(bytes, random) {
      const opener = new RecordOpener(new CipherState(name, KEY));
      const opened: Uint8Array[] = [];
      for (let at = 0, next; at < bytes.length && next !== "forged";) {
        opener.push(bytes.slice(at, at += 1 + Math.floor(random() ** 3 * 400)));
        while (typeof (next = opener.next()) === "object") opened.push(next);
      }
      const intact = prefixes.filter((prefix) => prefix.every((byte, at) => bytes[at] === byte));
      assertEquals(opened, plains.slice(0, intact.length));
      return opened.length > 0;
    },
  };
}

function handshake(name: CipherName, isResponse: boolean): FuzzTarget {
  const start = () => new NoiseHandshake(name, KEY, KEY);
  const pair = keyPairOf("11".repeat(32)), empty = new Uint8Array();
  const first = start().write(empty, pair), responder = start();
  assert(responder.read(first));
  const valid = isResponse ? responder.write(KEY, keyPairOf("22".repeat(32))) : first;
  return {
    name: `noise ${isResponse ? "response" : "request"} ${name}`,
    seeds: [valid, new Uint8Array(valid.length)],
    run(bytes) {
      const noise = start();
      if (isResponse) noise.write(empty, pair);
      const isAccepted = noise.read(bytes) !== undefined;
      assertEquals(isAccepted, Buffer.compare(bytes, valid) === 0);
      return isAccepted;
    },
  };
}

export const noiseTargets: readonly FuzzTarget[] = CIPHERS.flatMap((
  name,
) => [records(name), handshake(name, false), handshake(name, true)]);
