/** Three members in one process, which write in bursts. It uses only the public interface. */
import process from "node:process";
import { Cluster } from "@ck/cluster";
import { serveCalls } from "../../tests/support/remote.ts";
import { KEYS, VALUE } from "./load.ts";

let members: Cluster[];

export const functions = {
  async join(seeds: string[]): Promise<void> {
    const secret = crypto.randomUUID();
    members = await Promise.all(
      seeds.map((listen) => Cluster.join({ listen, seeds, secret, logger: false })),
    );
  },
  /** @returns The processor time for each write, in microseconds. */
  async burst(writes: number, callers: number): Promise<number> {
    const stores = members.map((member) => member.store("load"));
    const before = process.cpuUsage();
    let left = writes;
    await Promise.all(Array.from({ length: callers }, async (_, caller) => {
      const store = stores[caller % stores.length]!;
      while (left-- > 0) await store.set(KEYS[Math.floor(Math.random() * KEYS.length)]!, VALUE);
    }));
    const { user, system } = process.cpuUsage(before);
    return (user + system) / writes;
  },
  heapBytes: (): number => process.memoryUsage().heapTotal,
};

serveCalls(functions);
