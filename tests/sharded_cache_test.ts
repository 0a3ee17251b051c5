// @ts-nocheck: test code
import { after, describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { freePorts } from "./_free_ports.ts";
import { needs } from "./_needs.ts";
import { Program, thisRuntime } from "./support/program.ts";

const program = new URL("../examples/sharded-cache.ts", import.meta.url);

/** One process of the cache. */
class Member extends Program {
  readonly base: string;
  readonly name: string;

  constructor(port: number, seeds: string) {
    super([...thisRuntime(), program], { env: { PORT: `${port}`, SEEDS: seeds, NO_COLOR: "1" } });
    this.base = `http://127.0.0.1:${port}/cache/`;
    this.name = `cache-${port}`;
  }

  /** Resolves once the last line that it printed names these participants. */
  async sees(members: readonly Member[]): Promise<void> {
    const wanted = members.map(({ name }) => name).sort().join();
    await this.waitFor(`it sees ${wanted}`, () => this.out.split("\n").at(-2) === wanted);
  }
}

describe("examples/sharded-cache.ts", needs("posix", "net", "read", "run", "env"), () => {
  const members: Member[] = [];
  after(() => Promise.all(members.map((member) => member.end())));

  it("three processes hold each key once, all of them find it, and one that leaves takes only its own", async () => {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`).join();
    for (const port of ports) members.push(new Member(port, seeds));
    await Promise.all(members.map((member) => member.sees(members)));

    const keys = Array.from({ length: 60 }, (_, i) => `key ${i}`);
    const [first, second, third] = members as [Member, Member, Member];
    for (const key of keys) {
      const { status } = await fetch(first.base + key, { method: "PUT", body: `value of ${key}` });
      assertEquals(status, 204);
    }
    const ownerOf = new Map<string, string | null>();
    for (const key of keys) {
      for (const member of members) {
        const response = await fetch(member.base + key);
        assertEquals(await response.text(), `value of ${key}`);
        const owner = response.headers.get("x-owner");
        assertEquals(owner, ownerOf.get(key) ?? owner, `two owners of ${key}`);
        ownerOf.set(key, owner);
      }
    }
    assertEquals([...new Set(ownerOf.values())].sort(), members.map(({ name }) => name).sort());

    third.signal("SIGTERM");
    await third.ended;
    await Promise.all([first, second].map((member) => member.sees([first, second])));
    for (const key of keys) {
      const response = await fetch(second.base + key);
      await response.body?.cancel();
      assertEquals(response.status, ownerOf.get(key) === third.name ? 404 : 200, key);
    }
    assert([...ownerOf.values()].includes(third.name));
  });
});
