// @ts-nocheck: test code
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import process from "node:process";
import { describe, it } from "node:test";
import { Cluster, ClusterError, memory } from "../../mod.ts";
import { needs } from "../../tests/_needs.ts";

const [OLD, NEW] = ["hush-old", "hush-new, with a comma"];
const ROLLOUTS = [[OLD, NEW], [NEW, OLD], [NEW]];

function cluster() {
  const coordination = memory();
  const log: string[] = [];
  const say = (...line: unknown[]) => void log.push(JSON.stringify(line));
  const logger = { debug: say, info: say, warn: say, error: say };
  const join = (name: string, [secret, ...acceptedSecrets]: string[]) =>
    Cluster.join({ name, coordination, logger, partitions: 8, secret: secret!, acceptedSecrets });
  return { coordination, log, join };
}

async function admits(member: Cluster, secret: string) {
  const headers = { authorization: `Bearer ${secret}` };
  const { status } = await member.api().request("/pause", { method: "POST", headers, body: "[" });
  assert(status === 400 || status === 401, `${status}`);
  return status === 400;
}

describe("secret rotation", () => {
  it("takes three rollouts, in which no write fails and no secret is shown", async () => {
    const { coordination, log, join } = cluster();
    const names = ["a", "b", "c"];
    const members = await Promise.all(names.map((name) => join(name, [OLD])));
    const writes: Promise<unknown>[] = [];
    for (const secrets of ROLLOUTS) {
      for (const [at, name] of names.entries()) {
        const store = members[(at + 1) % 3]!.store("s");
        let restarted = false;
        const restart = members[at]!.close().then(async () => {
          members[at] = await join(name, secrets);
        }).finally(() => restarted = true);
        const before = writes.length;
        while (!restarted || !members.every(({ health }) => health.status === "healthy")) {
          assert(writes.length < before + 600, `${name} does not become healthy with ${secrets}`);
          writes.push(store.set(`${writes.length}`, writes.length));
          await coordination.advance(100);
        }
        await restart;
      }
      for (const one of members) {
        for (const secret of [OLD, NEW, ""]) {
          assertEquals(await admits(one, secret), secrets.includes(secret));
        }
        assertEquals(one.config.acceptedSecrets, secrets.length - 1);
        log.push(JSON.stringify([one.config, one.health]));
        const status = await one.api().request("/status");
        assertEquals(status.status, 200);
        log.push(await status.text());
      }
    }
    await Promise.all(writes);
    const values = await Promise.all(writes.map((_, key) => members[0]!.store("s").get(`${key}`)));
    assertEquals(values, [...writes.keys()]);
    assertEquals(log.filter((line) => /hush|refused a stream/.test(line)), []);
    assertEquals((await assertRejects(() => join("d", [OLD]), ClusterError)).reason, "otherSecret");
  });

  it("refuses a member that skipped the first rollout", async () => {
    const { join } = cluster();
    const a = await join("a", [OLD]);
    const { reason } = await assertRejects(() => join("b", [NEW, OLD]), ClusterError);
    assertEquals([reason, a.members.length], ["otherSecret", 1]);
  });

  it(
    "reads one secret a line from the environment, unless the option is given",
    needs("env"),
    async () => {
      const options = {
        advertiseAddr: "",
        coordination: memory(),
        logger: false,
        secret: "s",
      } as const;
      // Deno's parallel tests share the real environment.
      const { env } = process;
      process.env = { ...env, CK_ACCEPTED_SECRETS: `${OLD}\r\n\n${NEW}\n` };
      let member, overridden;
      try {
        member = new Cluster(options);
        overridden = new Cluster({ ...options, coordination: memory(), acceptedSecrets: [] });
      } finally {
        process.env = env;
      }
      await member.start();
      assertEquals([await admits(member, OLD), await admits(member, NEW)], [true, true]);
      assertEquals([member.config.acceptedSecrets, overridden.config.acceptedSecrets], [2, 0]);
    },
  );

  it("rejects malformed secrets without showing them", () => {
    for (
      const [options, text] of [
        [{ secret: "s", acceptedSecrets: OLD }, "must be a list"],
        [{ secret: "s", acceptedSecrets: Array(9).fill(OLD) }, "up to 8"],
        [{ secret: "s", acceptedSecrets: [`${OLD}\n${NEW}`] }, "without a line break"],
        [{ secret: "s", acceptedSecrets: [undefined] }, "must hold strings"],
        [{ secret: "s", acceptedSecrets: [""] }, "must hold strings"],
        [{ acceptedSecrets: [OLD] }, "needs a primary secret: give it as 'secret' or CK_SECRET"],
      ]
    ) {
      const create = () => new Cluster({ advertiseAddr: ":1", ...options });
      assert(!assertThrows(create, TypeError, text).message.includes("hush"));
    }
  });
});
