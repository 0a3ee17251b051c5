/** The effect of metrics and tracing on the write rate. */
import { startRemote } from "../../tests/support/remote.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { type Bench, type Rows, together, WARM_MS } from "./harness.ts";
import type { functions } from "./observed_member.ts";

const SLICE_MS = 200;

/** Separate runs vary by more than this cost, so the same processes alternate in short slices: off, on, on, off. */
export async function observed({ command, callers, ms }: Bench): Promise<Rows> {
  const seeds = await freePorts(3);
  const program = new URL("./observed_member.ts", import.meta.url);
  const all = seeds.map(() => startRemote<typeof functions>(command, program));
  const rate = async (isOn: boolean, forMs: number) =>
    (await together(all.map((one) => one.call("write", isOn, callers, forMs))))["a second"]!;
  try {
    await Promise.all(all.map((one, i) => one.call("join", { port: seeds[i]!, seeds })));
    await Promise.all(all.map((one) => one.call("settled", all.length)));
    for (const isOn of [false, true]) await rate(isOn, WARM_MS / 2);
    const slices = 4 * Math.ceil(2 * ms / SLICE_MS);
    let [off, on] = [0, 0];
    for (let slice = 0; slice < slices; slice += 4) {
      off += await rate(false, SLICE_MS);
      on += await rate(true, SLICE_MS) + await rate(true, SLICE_MS);
      off += await rate(false, SLICE_MS);
    }
    const cost = 100 * (1 - on / off);
    return { "`set` a second": { off: 2 * off / slices, on: 2 * on / slices, "cost, %": cost } };
  } finally {
    await Promise.all(all.map((one) => one.end()));
  }
}
