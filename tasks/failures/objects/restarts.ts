import { setTimeout as delay } from "node:timers/promises";
import { forEachBelow, http, openLoop, timingOf } from "../../../tests/support/load.ts";
import { Fleet } from "./fleet.ts";
import { eventually } from "../../../tests/support/program.ts";

const KEYS = 200;

/**
 * Restarts one member after the other under requests of which every second one writes. As behind a load balancer, a member gets SIGTERM once
 * its own requests are answered, and new ones when it is ready.
 */
export async function restarts(
  runtime: string,
  rounds: number,
  perSecond: number,
): Promise<string> {
  await using fleet = await Fleet.start({ runtime });
  const ask = (method: string, at: number, key: number) =>
    http(method, fleet.ports[at]!, `/counter/${key % KEYS}`);
  let writes = 5 * KEYS;
  await forEachBelow(writes, 20, (i) => ask("POST", i % 3, i));
  const failures: unknown[] = [];
  const samplesMs: number[] = [];
  const open = [0, 0, 0];
  let serving = [0, 1, 2];
  const stop = new AbortController();
  const beganMs = performance.now();
  const load = openLoop(perSecond, stop.signal, (count) => {
    const at = serving[(count >> 1) % serving.length]!;
    const atMs = performance.now();
    open[at]!++;
    writes += count % 2;
    ask(count % 2 === 1 ? "POST" : "GET", at, count >> 1)
      .then(() => samplesMs.push(performance.now() - atMs), (error) => failures.push(error))
      .finally(() => open[at]!--);
  });
  try {
    for (let restart = 0; restart < 3 * rounds; restart++) {
      const at = restart % 3;
      await delay(1_000);
      serving = serving.filter((one) => one !== at);
      await eventually("a member has answered its requests", () => open[at] === 0);
      await fleet.servers[at]!.end("SIGTERM");
      await fleet.launch(at).call("ready");
      serving.push(at);
    }
    await fleet.all("settled", 3);
  } finally {
    stop.abort();
  }
  const sent = await load;
  await eventually("all is answered", () => samplesMs.length + failures.length === sent);
  const timing = timingOf(samplesMs, performance.now() - beganMs);
  if (failures.length > 0) {
    const kinds = [...new Set(failures.map(String))].slice(0, 5).join("; ");
    throw new Error(`${failures.length} of ${sent} requests failed: ${kinds}`);
  }
  let stored = 0;
  for (let key = 0; key < KEYS; key++) stored += Number(await ask("GET", 0, key));
  if (stored !== writes) {
    throw new Error(`${writes} writes were acknowledged, ${stored} are stored`);
  }
  return `${3 * rounds} restarts, ${sent} requests (${timing.perSecond.toFixed(0)} a second), ` +
    `none failed; median ${timing.p50Ms.toFixed(1)} ms, p99 ${timing.p99Ms.toFixed(0)} ms`;
}
