// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { resolveOptions } from "../cluster/options.ts";
import { withVariables } from "../cluster/client/data/variables.ts";
import { needs } from "../tests/_needs.ts";
import { hasSecret, secretOf } from "./state_dir.ts";
import { Invocation } from "./invocation.ts";

/** Gives only this thread another environment: test files may share a process. */
function withVariable<T>(value: string, read: () => T, CK_SECRET = ""): T {
  const { env } = process;
  process.env = { ...env, CLUSTER_SECRET: value, CK_SECRET };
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

describe("CK_SECRET=false", needs("env", "read", "sys"), () => {
  const invocation = new Invocation(["status", "--url", "127.0.0.1:1", "--dir", "no such folder"]);
  const read = () => {
    process.env.CK_SEEDS = advertiseAddr;
    const { secret, isOpen } = resolveOptions({ advertiseAddr });
    const cli = hasSecret(invocation) ? secretOf(invocation) : undefined;
    return { member: secret, isOpen, client: withVariables({}).secret, cli };
  };

  it("is no secret for a member, a client and the command line", () => {
    for (const value of ["false", "false\r"]) {
      assertEquals(withVariable("", read, value), {
        member: undefined,
        isOpen: true,
        client: false,
        cli: undefined,
      });
    }
  });

  it("yields to a secret in CLUSTER_SECRET", () => {
    const expected = { member: "real", isOpen: false, client: "real", cli: "real" };
    assertEquals(withVariable("real", read, "false"), expected);
  });
});
