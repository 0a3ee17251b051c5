// @ts-nocheck: test code
import { assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { Cluster, etcd, gossip, postgres, raft } from "../../mod.ts";
import { resolveOptions } from "../../options.ts";
import { assertChoicesMade } from "./required_choices.ts";

const secret = "sixteen letters!";
const connectionString = "postgres://127.0.0.1:1/shop";
const NEEDS = needs("net", "read", "write", "env", "sys");

/** Gives only this thread another environment: test files may share a process. */
function withVariables<T>(variables: object, read: () => T): T {
  const { env } = process;
  process.env = { ...variables };
  try {
    return read();
  } finally {
    process.env = env;
  }
}

/** The explicit choices that the refusal offers. */
function missing(options: () => object, variables: object = {}): readonly string[] {
  return withVariables(variables, () => {
    const member = resolveOptions({ advertiseAddr: ":1", clusterName: "shop", ...options() });
    try {
      assertChoicesMade(member, "listens on 0.0.0.0");
      return [];
    } catch ({ message }) {
      return message.match(
        /CK_\w+=false|CK_SECRET is empty|guessed|the boolean false|persist: true|sslmode=disable/g,
      );
    }
  });
}

describe("a member beyond loopback", NEEDS, () => {
  it("is told all that it lacks", () => {
    const none = () => ({});
    assertEquals(missing(none), ["CK_SECRET=false", "CK_DIR=false"]);
    assertEquals(missing(none, { CK_SECRET: "false" }), ["CK_DIR=false"]);
    assertEquals(missing(none, { CK_SECRET: "short", CK_DIR: "" }), ["guessed", "CK_DIR=false"]);
    assertEquals(missing(() => ({ secret: "false" }), { CK_DIR: "false" }), ["the boolean false"]);
    assertEquals(missing(none, { CK_SECRET: "", CK_DIR: "false" }), [
      "CK_SECRET=false",
      "CK_SECRET is empty",
    ]);
    assertEquals(missing(() => ({ secret, coordination: etcd() })), ["CK_DIR=false"]);
    assertEquals(missing(() => ({ secret, coordination: postgres({ connectionString }) })), [
      "persist: true",
      "CK_DIR=false",
    ]);
    const remote = { connectionString: "postgres://db.test/shop", persist: true };
    assertEquals(missing(() => ({ coordination: postgres(remote) })), [
      "CK_SECRET=false",
      "sslmode=disable",
    ]);
  });

  it("lacks nothing once it has chosen", () => {
    for (
      const coordination of [
        () => raft({ dir: "data" }),
        () => raft({ dir: false }),
        () => etcd({ dir: false }),
        () => postgres({ connectionString, dir: false }),
        () => postgres({ connectionString, persist: false }),
        () => postgres({ connectionString, persist: true }),
        gossip,
      ]
    ) assertEquals(missing(() => ({ secret, coordination: coordination() })), []);
    assertEquals(missing(() => ({ secret: false }), { CK_DIR: "data" }), []);
    const persisted = () => ({ coordination: postgres({ connectionString, persist: true }) });
    assertEquals(missing(persisted, { CK_SECRET: "false", CK_DIR: "false" }), []);
  });

  it("is refused before it opens its port or writes, also with a thread", async () => {
    const dir = `${tmpdir()}/${crypto.randomUUID()}`;
    for (
      const options of [
        { listen: "0.0.0.0:0" },
        { listen: "[::]:0", thread: true },
        { listen: "127.0.0.1:0", advertiseAddr: "shop.invalid:1" },
      ]
    ) {
      const join = () => Cluster.join({ ...options, coordination: raft({ dir }), logger: false });
      await assertRejects(join, TypeError, "CK_SECRET=false");
    }
    assertEquals(existsSync(dir), false);
  });
});

describe("CK_DIR", NEEDS, () => {
  const refusal = (CK_DIR: string) =>
    assertThrows(() => withVariables({ CK_DIR }, raft), TypeError).message;

  it("is refused with the quotes or the line ending of its file", () => {
    for (const value of ['"/data"', "'/data'", "/data\r", '"/data"\r']) {
      assertMatch(refusal(value), /write CK_DIR=\/data, in a file with LF line endings$/);
    }
    for (const value of [" /data", "/data ", "/data\n"]) {
      assertMatch(refusal(value), /write CK_DIR=\/data,/);
    }
    for (const value of ["false\r", "false ", "False"]) {
      assertMatch(refusal(value), /write CK_DIR=false,/);
    }
    withVariables({ CK_DIR: "/home/o'neill/kids'" }, raft);
    withVariables({ CK_DIR: '"/data"' }, () => raft({ dir: "/data" }));
  });

  it("says to move the data that such a folder holds", {
    skip: process.platform === "win32" && "Windows has no such names",
  }, () => {
    const parent = mkdtempSync(`${tmpdir()}/dir-`);
    using _ = { [Symbol.dispose]: () => rmSync(parent, { recursive: true }) };
    mkdirSync(`${parent}/data\r/raft`, { recursive: true });
    assertMatch(refusal(`${parent}/data\r`), /already holds data: move it/);
  });
});
