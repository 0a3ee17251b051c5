// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Client } from "../../../../sim/objects/client.ts";
import { kindOf } from "../kind.ts";
import { TestCluster } from "./_harness.ts";

/** Each activation sends its member's name to the sockets, whose clients only listen. */
async function announcers(options = {}, onMake = () => {}) {
  const env = await new TestCluster(({ sockets, storage }, { name }) => {
    onMake(name);
    for (const socket of sockets) socket.send(name);
    return { open() {}, write: () => storage.append(0) };
  }, options).start();
  return { env, client: await new Client().connect(env.k) };
}

describe("objects with listening clients", () => {
  it("are activated after a move, unlike those without sockets, and may idle again", async () => {
    const made = [];
    const { env, client } = await announcers({ idleMs: 500 }, (name) => made.push(name));
    await env.gateway.get(env.keysInSamePartition(1)[0]).write();
    await env.move(env.third);
    await env.advance(50);
    assertEquals(client.received, ["m1"]);
    await env.advance(5_000);
    assertEquals(made, ["m2", "m2", "m1"]);
  });

  it("are activated after a crash", async () => {
    const { env, client } = await announcers({ sockets: "resend" });
    env.world.crash(env.owner.name);
    await env.advance(6_000);
    assertEquals(client.received, [env.gateway.cluster.leader("k").name]);
  });

  it("are activated for a gateway that attaches late", async () => {
    const { env, client } = await announcers();
    const other = await new Client().connect(env.k);
    const route = env.gateway.host.gateway.route(env.gateway.cluster.partition("k"));
    route.update = () => {};
    await env.move(env.third);
    await env.advance(1_500);
    Reflect.deleteProperty(route, "update");
    route.update(true);
    await env.advance(50);
    assertEquals([client.received, other.received], [["m1"], ["m1"]]);
  });

  it("are activated after a rejected write, and after a hot reload", async () => {
    const { env, client } = await announcers();
    const { host, cluster } = env.owner;
    host.owner.ownedPartitions.get(cluster.partition("k")).data.append = () => "overloaded";
    await env.k.write().catch(() => {});
    await env.advance(1_500);
    assertEquals(client.received, ["m2"]);
    const make = ({ sockets }) => (sockets.forEach((socket) => socket.send("new")), {});
    host.declare(kindOf("thing", make, {}));
    await env.advance(50);
    assertEquals(client.received, ["m2", "new"]);
  });

  it("are retried with backoff while make throws", async () => {
    let attempts = 0;
    const { env, client } = await announcers({}, (name) => {
      if (name === "m1" && ++attempts < 4) throw new Error("not yet");
    });
    await env.move(env.third);
    await env.advance(6_500);
    assertEquals([attempts, client.received], [3, []]);
    await env.advance(2_000);
    assertEquals([attempts, client.received], [4, ["m1"]]);
  });

  it("are activated at 1,000 a second", async () => {
    const { env } = await announcers();
    const clients = await Promise.all(
      env.keysInSamePartition(600).map((key) => new Client().connect(env.gateway.get(key))),
    );
    const served = () => clients.filter(({ received }) => received.length > 0).length;
    await env.move(env.third);
    await env.advance(200);
    assert(served() >= 249 && served() <= 500, `${served()} are active`);
    await env.advance(400);
    assertEquals(served(), 600);
  });
});
