// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { served } from "../http/_harness.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess } from "../../tests/_harness_members.ts";
import { needs } from "../../tests/_needs.ts";
import { sees, shop } from "./_harness.ts";
import { ClusterError, createClient, type Member, QuorumError, StoppedError } from "./mod.ts";

const never = () => new Promise<never>(() => {});
const post = { method: "POST", body: "!" };

async function failureOf(call: Promise<unknown>): Promise<string> {
  const { reason, outcome } = await assertRejects(() => call, ClusterError);
  return `${reason} ${outcome}`;
}

describe("client.call() and fetch()", needs("net", "read", "run", "env", "sys"), () => {
  it("after a refusal gets the newer view, and goes to the right member", async () => {
    await using world = await shop();
    const client = await world.connect("a", { cacheTtlMs: 600_000 });
    await world.members.a.transferLeadership(world.key, "b");
    await world.coordination.advance(100);
    assertEquals(await (await client.fetch(world.key, "/who", post)).text(), "b!");
    assertEquals(
      [...new Set(world.asked.slice(1))],
      ["c /who", "a /cluster/v1/topology", "b /who"],
    );
  });

  it("a closed port: reads go to the next replica, a write waits for the next leader", async () => {
    await using world = await shop();
    const [client, { key }] = [await world.connect("a"), world];
    const chosen = new Set<string>();
    for (let i = 0; i < 200; i++) {
      await client.call(key, ({ name }) => chosen.add(name), { to: "replica" });
    }
    assertEquals(chosen.size, 3);
    await world.servers.c.close();
    const read = await client.fetch(key, "/cluster/health/detailed", { to: "any" });
    assertEquals((await read.json()).node_id, client.replicas(key)[1]!.name);
    assertEquals(
      await failureOf(client.fetch(key, "/who", { ...post, retries: 1 })),
      "unreachable not-done",
    );
    const write = client.fetch(key, "/who", post);
    await world.crash("c");
    assertEquals(await (await write).text(), `${world.members.a.leader(key)!.name}!`);
  });

  it("never repeats a write that may have been done", async () => {
    await using world = await shop();
    const [client, { key }] = [await world.connect("a"), world];
    const writes = [
      ...["POST", "PUT", "DELETE"].map((method) => () => client.fetch(key, "/", { method })),
      () => client.call(key, ({ services }) => fetch(`http://${services.http}`, { method: "PUT" })),
    ];
    for (const write of writes) {
      await using dying = await served(async (request, response) => {
        await text(request);
        if (request.method === "GET") response.end();
        else await dying.close();
      });
      await world.members.c.updateSelf({
        services: { api: world.servers.c.addr, http: dying.addr },
      });
      await world.coordination.advance(1_000);
      await sees(client, ({ members }) => members[2]!.services.http === dying.addr);
      await (await client.fetch(key, "/")).text();
      assertEquals(await failureOf(write()), "unreachable unknown");
    }
  });

  it("ends on timeout, abort, member failure and close(), even if the callback hangs", async () => {
    await using world = await shop();
    const [client, { key }] = [await world.connect("a"), world];
    let given: AbortSignal | undefined;
    assertEquals(
      await failureOf(
        client.call(key, (_, { signal }) => (given = signal, never()), { timeoutMs: 5 }),
      ),
      "timeout unknown",
    );
    assert(given!.aborted);
    const abort = new AbortController();
    await assertRejects(
      () =>
        client.call(key, () => (abort.abort(new Error("enough")), never()), {
          signal: abort.signal,
        }),
      Error,
      "enough",
    );
    await assertRejects(() => client.call(key, () => JSON.parse("{"), { to: "any" }), SyntaxError);
    const relayed = new RangeError("the server's database: connect ECONNREFUSED 127.0.0.1:5432");
    await assertRejects(() => client.call(key, () => Promise.reject(relayed)), RangeError);
    await assertRejects(() => client.fetch(key, "who"), TypeError, "slash");
    await assertRejects(
      () => client.fetch(key, "/", { service: "toString" }),
      TypeError,
      "(http, api)",
    );
    const moved = client.call(key, ({ name }) => name === "c" ? never() : name, {
      idempotent: true,
    });
    await world.crash("c");
    assert(["a", "b"].includes(await moved));
    await Promise.all([assertRejects(() => client.call(key, never), StoppedError), client.close()]);
    await assertRejects(() => client.quorum(key, never), StoppedError);
  });

  it("reports when no member is available", async () => {
    await using world = await shop({ replicas: 1, hooks: { partitionAssigned() {} } });
    await world.crash("c");
    const client = await world.connect("a");
    assertEquals(
      await failureOf(client.call(world.key, never, { timeoutMs: 5 })),
      "noLeader not-done",
    );
    assertEquals(
      await failureOf(client.call(world.key, never, { timeoutMs: 5, to: "any" })),
      "noReplica not-done",
    );
  });

  it("reaches every leader after kill -9 of the only member that it was given", async () => {
    const ports = await freePorts(3);
    const seeds = ports.map((port) => `127.0.0.1:${port}`);
    const members = ports.map((port) => new MemberProcess(port, [seeds.join()]));
    try {
      await Promise.all(
        members.map((one) =>
          one.until("it leads", ({ live, own }) => live.length === 3 && own > 0)
        ),
      );
      await using client = await createClient({ endpoints: [seeds[0]!], timeoutMs: 45_000 });
      await members[0]!.end("SIGKILL");
      const answers = await Promise.all(
        client.partitions.map(async ({ id }) =>
          (await (await client.fetch(id, "/cluster/health/detailed")).json()).node_id
        ),
      );
      assert(
        answers.every((name) => [`m${ports[1]}`, `m${ports[2]}`].includes(name)),
        `${answers}`,
      );
    } finally {
      await Promise.all(members.map((one) => one.end("SIGKILL")));
    }
  });
});

describe("client.quorum()", needs("net", "env", "sys"), () => {
  it("resolves with a majority, lets other calls finish, and reports each result", async () => {
    await using world = await shop();
    const slow = Promise.withResolvers<void>();
    const { answers, results } = await (await world.connect("a")).quorum(
      world.key,
      async ({ name }, { signal }) => {
        if (name === "c") await slow.promise;
        return signal.aborted;
      },
    );
    assertEquals(answers.map(({ member }) => member.name).sort(), ["a", "b"]);
    slow.resolve();
    assertEquals((await results).map((one) => one.ok && !one.value), [true, true, true]);
  });

  it("fails as soon as too few are left", async () => {
    await using world = await shop();
    const [client, { key }] = [await world.connect("a"), world];
    const send = ({ name, services }: Member) =>
      name === "c" ? never() : fetch(`http://${services.http}/who`);
    const { results } = await assertRejects(
      () => client.quorum(key, send),
      QuorumError,
      "b: it answers 503",
    );
    assertEquals(results.map(({ ok }) => ok), [false, false]);
    assertEquals(await failureOf(client.quorum(key, never, { needed: 4 })), "noMajority not-done");
    assertEquals(
      await failureOf(client.quorum(key, never, { timeoutMs: 5 })),
      "noMajority unknown",
    );
  });
});
