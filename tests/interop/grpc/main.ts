// deno-lint-ignore-file no-console
/**
 * `deno task interop:grpc [deno|bun|node]`: a client on grpc-go streams partitions in and out of a member on each runtime. Needs Go.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { Cluster } from "../../../cluster/mod.ts";
import { relay } from "../../../migrate/_harness.ts";
import type { RuntimeName } from "../../../tasks/runtimes.ts";
import { help, usage } from "../../../tasks/usage.ts";
import { goClient, type Running, startMember } from "./processes.ts";

help(import.meta.url);
const names = (["deno", "bun", "node"] as const).filter((name) => (Deno.args[0] ?? name) === name);
if (names.length === 0) usage("Cannot run as the runtime must be deno, bun or node");
const go = await goClient();

/** @returns The number of disconnects in each direction. */
async function inAndOut(addr: string, entries: number, bytes: number): Promise<number[]> {
  const both = [await go("push", addr, { entries, bytes }), await go("pull", addr)];
  for (const { status, message, count, checksum } of both) {
    assertEquals([status, message, count, checksum], ["OK", "", entries, both[0]!.checksum]);
  }
  return both.map(({ breaks }) => breaks);
}

const scenarios: Readonly<Record<string, (member: Running, name: RuntimeName) => Promise<void>>> = {
  async "40 MB over a connection that breaks every 6 MB take one import and one export"(
    { grpc, http },
  ) {
    await using line = await relay(Number(grpc.split(":")[1]), 6_000_000);
    assert((await inAndOut(line.addr, 2_000, 20_000)).every((breaks) => breaks >= 6));
    assertEquals(await (await fetch(`http://${http}/calls`)).json(), { exports: 1, imports: 1 });
  },
  async "transfers no entries, small entries and the largest entry"({ grpc }) {
    for (const [entries, bytes] of [[0, 0], [5_000, 0], [4, 2 ** 20 - 8]] as const) {
      assertEquals(await inAndOut(grpc, entries, bytes), [0, 0]);
    }
  },
  async "one port of the user's own server carries gRPC and another member"(_, name) {
    await using member = await startMember(name, { onePort: true });
    const signal = AbortSignal.timeout(60_000);
    await using guest = await Cluster.join({
      listen: "127.0.0.1:0",
      seeds: [member.addr],
      secret: "wonder",
      replicas: 1,
      weight: 0,
      closeOnSignals: false,
      signal,
    });
    assertEquals(await inAndOut(member.addr, 40, 1_000_000), [0, 0]);
    await guest.setting("received").set(true, { signal });
    assertEquals(guest.members.map(({ live }) => live), [true, true]);
  },
  async "refusals have their status"({ grpc }) {
    for (const verb of ["push", "pull"] as const) {
      assertEquals((await go(verb, grpc, { secret: "other" })).status, "Unauthenticated");
      assertEquals((await go(verb, grpc, { partition: -1 })).status, "InvalidArgument");
    }
    assertEquals((await go("push", grpc, { bytes: 3_000_000 })).status, "ResourceExhausted");
  },
  async "the member outlives 100 clients that say GOAWAY, and Connect prints nothing"(
    { grpc, process },
  ) {
    for (let i = 0; i < 50; i++) await inAndOut(grpc, 10, 10);
    assert(process.running && !process.err.includes("handler for rpc"));
  },
};

let failed = 0;
for (const name of names) {
  await using member = await startMember(name);
  for (const [what, execute] of Object.entries(scenarios)) {
    try {
      await execute(member, name);
      console.log(`ok     ${name}: ${what}`);
    } catch (error) {
      failed++;
      console.log(`FAILED ${name}: ${what}\n${error}\n${member.process.err}`);
    }
  }
}
console.log(
  `interop:grpc: ${names.length * Object.keys(scenarios).length - failed} passed, ${failed} failed`,
);
Deno.exit(failed === 0 ? 0 : 1);
