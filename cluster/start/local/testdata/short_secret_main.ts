// Copies with a short secret on a machine that has an address. It needs a network namespace of its own.
import { assertEquals, assertMatch } from "@std/assert";
import { formed, joinWifi, Machine, type Server } from "../_harness.ts";

joinWifi();

await using machine = new Machine();
const count = async ({ url }: Server) => await (await fetch(`${url}/count`)).text();
const CK_SECRET = "short";
assertMatch((await machine.spawn({ CK_SECRET }).ended).err, /16 characters/);
const a = await machine.start({ CK_SECRET, CK_ACCEPTED_SECRETS: "sixteen letters!" });
const b = await machine.start({ CK_SECRET });
assertEquals([a.addr, b.addr], ["192.168.1.5:7946", "127.0.0.1:7947"]);
assertMatch(b.process.out, /stays on loopback/);
await formed(a, b);
await count(a);
await a.process.end("SIGTERM");
assertEquals(await count(b), "2");
console.log("it works");
