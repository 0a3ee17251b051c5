// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { nearest } from "./nearest.ts";

const KNOWN = [
  "dir",
  "id",
  "seeds",
  "secret",
  "leaseMs",
  "replicas",
  "minReplicas",
  "hostname",
  "host",
];

describe("nearest", () => {
  it("finds a name within two edits, or one that shares its beginning", () => {
    for (
      const [name, meant] of Object.entries({
        seed: "seeds",
        sedes: "seeds",
        secrets: "secret",
        esrcet: "secret",
        xxcret: "secret",
        xxsecret: "secret",
        cret: undefined,
        ecret: "secret",
        plicas: "replicas",
        dri: "dir",
        dur: "dir",
        duur: undefined,
        idrx: undefined,
        MIN_REPLICAS_: "minReplicas",
        "L-E-A-S-E": "leaseMs",
        lea: "leaseMs",
        le: undefined,
        directory: "dir",
        identity: undefined,
        hostnam: "hostname",
        hosts: "host",
        xxxret: undefined,
        "": undefined,
      })
    ) assertEquals(nearest(name, KNOWN), meant, name);
  });

  it("prefers the first of equally near names", () => {
    assertEquals(nearest("cat", ["cut", "cot"]), "cut");
  });
});
