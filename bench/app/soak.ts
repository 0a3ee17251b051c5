/**
 * The example's memory under a steady load.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import { median } from "../../kit/pure/median.ts";
import type { Copies } from "../../tests/support/app/copies.ts";
import { CALLERS, type Visitors } from "../../tests/support/app/visitors.ts";
import { closedLoop } from "../../tests/support/load.ts";
import type { Usage } from "../../tests/support/remote.ts";
import { head, MIB, row } from "../table.ts";

const SAMPLES = 30;
const REQUESTS_PER_SECOND = 600;
/**
 * The allowed growth of the median from the middle third to the last. The first third is warm-up.
 */
const TOLERANCES = { heap: 0.05, RSS: 0.1 } as const;

/** Prints each copy's memory over time, and returns whether it stayed flat. */
export async function soak(
  { programs }: Copies,
  visitors: Visitors,
  forMs: number,
): Promise<boolean> {
  const series = programs.flatMap((program, at) => [
    { kind: "heap" as const, at, read: () => program.call<number>("liveBytes") },
    { kind: "RSS" as const, at, read: async () => (await program.call<Usage>("usage")).rssBytes },
  ]).map((one) => ({ ...one, name: `${one.kind} ${one.at + 1}`, values: [] as number[] }));
  const pauseMs = 1_000 * CALLERS / REQUESTS_PER_SECOND;
  head("minute", "requests a second", ...series.map(({ name }) => `${name}, MiB`));
  for (let sample = 1; sample <= SAMPLES; sample++) {
    const [{ perSecond }] = await Promise.all([
      closedLoop(
        CALLERS,
        forMs / SAMPLES,
        (i) => Promise.all([visitors.request(i), delay(pauseMs)]),
      ),
      closedLoop(1, forMs / SAMPLES, () => Promise.all([visitors.comeAndGo(), delay(pauseMs)])),
    ]);
    await visitors.delivered();
    for (const { read, values } of series) values.push(await read() / MIB);
    row(
      sample * forMs / SAMPLES / 60_000,
      perSecond,
      ...series.map(({ values }) => values.at(-1)!),
    );
  }
  head("", "middle third, MiB", "last third, MiB", "result");
  return series.map(({ kind, name, values }) => {
    const before = median(values.slice(SAMPLES / 3, -SAMPLES / 3));
    const after = median(values.slice(-SAMPLES / 3));
    const isFlat = after <= before * (1 + TOLERANCES[kind]);
    row(name, before, after, isFlat ? "flat" : "GROWS");
    return isFlat;
  }).every(Boolean);
}
