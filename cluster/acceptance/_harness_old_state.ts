// @ts-nocheck: test code
/**
 * Members and Raft logs of protocol level 8, for {@link Machines}. The reducer treats levels 8 and 9
 * alike, so a log with the other numbers is one that an earlier release could have written.
 *
 * @module
 */
import { assert } from "@std/assert";
import { Buffer } from "node:buffer";
import type { Cluster } from "../cluster.ts";
import { profile } from "../coordination/core/_harness.ts";
import { addrOf, Machines, type StartOptions } from "./_harness.ts";

/** The options of a member that announces these protocol versions. */
export function announcing(name: string, protocols: readonly number[]): StartOptions {
  return { disk: false, raft: { profile: () => profile(addrOf(name), { protocols }) } };
}

/** Members with disks that were all killed at level 8, after `use` had run on them. */
export async function killedAtLevel8(
  names: string,
  use: (cluster: Cluster) => unknown = () => {},
): Promise<Machines> {
  const machines = new Machines({ seeds: [...names].map(addrOf), disk: true });
  const running = [...names].map((name) => machines.start(name, { maxProtocol: 9 }));
  for (const { started } of running) await machines.time.during(started);
  await machines.advance(4_000);
  await machines.time.during(Promise.resolve(use(machines.of(names[0]).cluster)));
  machines.kill(names);
  for (const name of names) {
    for (const bytes of await entriesOf(machines, name)) {
      const text = bytes.toString("latin1");
      bytes.write(text.replace('"level":9', '"level":8').replace("[9,9]", "[1,8]"), "latin1");
    }
    assert((await logOf(machines, name)).includes('"level":8'), "the log has no upgrade");
  }
  return machines;
}

/** The commands in the log of a member that does not run. */
export async function logOf(machines: Machines, name: string): Promise<string> {
  return (await entriesOf(machines, name)).join("\n");
}

async function entriesOf(machines, name) {
  const { entries } = await machines.diskOf(name).reopen().log.open();
  return entries.flatMap(({ data }) =>
    data === undefined ? [] : [Buffer.from(data.buffer, data.byteOffset, data.length)]
  );
}
