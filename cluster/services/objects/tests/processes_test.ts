// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { needs } from "../../../../tests/_needs.ts";
import { Program } from "../../../../tests/support/program.ts";
import { TestSocket } from "./_harness_servers.ts";

const MAIN = new URL("./testdata/draining_main.ts", import.meta.url);

describe("a server that stops in `drain`", needs("net", "run", "read", "env"), () => {
  for (const thread of [false, true]) {
    it(`finds its sockets closed with 1012 (thread: ${thread})`, { timeout: 120_000 }, async () => {
      await using member = Program.of(MAIN, { env: { THREAD: String(thread) } });
      const [, port] = await member.waitFor("it listens", () => /port (\d+)\n/.exec(member.out));
      const client = new TestSocket(`http://127.0.0.1:${port}`);
      assertEquals(await client.take(1), ["open"]);
      client.socket.send("close");
      assertEquals((await client.closed)[0], 1012);
      await member.endWithin(60_000);
      assertEquals([member.code, member.out], [0, `port ${port}\ndrained\nclosed\n`], member.err);
    });
  }
});
