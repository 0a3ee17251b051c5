// Copies with a secret on a machine whose address changes. It needs a network namespace of its own.
import { assertEquals } from "@std/assert";
import { execSync } from "node:child_process";
import { formed, joinWifi, Machine, type Server } from "../_harness.ts";

joinWifi();

await using machine = new Machine();
const start = (env: Record<string, string> = {}) =>
  machine.start({ CK_SECRET: "the long secret from the file .env", ...env });
let visits = 0;
async function assertServing(copies: readonly Server[], addrs: readonly string[]): Promise<void> {
  assertEquals(copies.map(({ addr }) => addr), addrs);
  await formed(...copies);
  for (const { url } of copies) {
    assertEquals(await (await fetch(`${url}/count`)).text(), String(++visits));
  }
}

const [a, b] = [await start(), await start({ THREAD: "1" })];
await assertServing([a, b], ["192.168.1.5:7946", "192.168.1.5:7947"]);

execSync("ip -4 addr flush dev wlan0 && ip addr add 10.0.7.9/24 dev wlan0");
const c = await start();
await assertServing([a, b, c], [a.addr, b.addr, "10.0.7.9:7948"]);

execSync("ip link delete wlan0");
await a.process.end("SIGTERM");
await assertServing([await start(), b, c], ["127.0.0.1:7946", b.addr, c.addr]);
console.log("it works");
