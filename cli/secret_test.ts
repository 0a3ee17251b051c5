// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { resolveOptions } from "../cluster/options.ts";
import { needs } from "../tests/_needs.ts";
import { secretOf } from "./state_dir.ts";
import { Invocation } from "./invocation.ts";

/** Gives only this thread another environment: test files may share a process. */
function withVariable<T>(value: string, read: () => T): T {
  const { env } = process;
  process.env = { ...env, CLUSTER_SECRET: value };
  try {
    return read();
  } finally {
    process.env = env;
  }
}

const advertiseAddr = "127.0.0.1:1";
const readers: Record<string, (secret: string) => unknown> = {
  "the option 'secret'": (secret) => resolveOptions({ advertiseAddr, secret }).secret,
  "CLUSTER_SECRET of a member": (secret) =>
    withVariable(secret, () => resolveOptions({ advertiseAddr }).secret),
  "CLUSTER_SECRET of the command line": (secret) =>
    withVariable(secret, () => secretOf(new Invocation([]))),
};

for (const [name, read] of Object.entries(readers)) {
  describe(name, needs("env"), () => {
    it("drops surrounding line breaks and keeps spaces", () => {
      assertEquals(["s\n", "s\r\n", "\ns\n\n", " s ", "s \n"].map(read), [
        "s",
        "s",
        "s",
        " s ",
        "s ",
      ]);
    });

    it("rejects a blank line and several lines", () => {
      for (const secret of ["\n", "a\nb"]) assertThrows(() => read(secret), Error, "line");
    });
  });
}
