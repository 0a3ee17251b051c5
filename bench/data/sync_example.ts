import { setTimeout } from "node:timers/promises";
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess } from "../../tests/_harness_members.ts";
import { type Bench, type Rows, together, WARM_MS } from "./harness.ts";
import { httpConnection } from "./http.ts";
import { flatOut, VALUE } from "./load.ts";

/** `examples/cluster/sync.ts` as three processes, called over HTTP/1.1 by this one: a connection for each caller, a request at a time. */
export async function syncExample({ command, callers, ms }: Bench): Promise<Rows> {
  const ports = await freePorts(3);
  const seeds = ports.map((port) => `127.0.0.1:${port}`).join();
  const program = new URL("../../examples/cluster/sync.ts", import.meta.url);
  const members = ports.map((port) => new MemberProcess(port, [seeds], command, program));
  try {
    for (const port of ports) await serving(port);
    await setTimeout(2_000); // the leaders spread
    const puts = Array.from({ length: 3 * callers }, (_, i) => httpConnection(ports[i % 3]!));
    const run = (path: string, status: number, ms: number) =>
      together([
        flatOut(puts.length, ms, (key, _, caller) =>
          puts[caller]!(`PUT ${path}${key}`, status, VALUE)),
      ]);
    await run("/orders/", 204, WARM_MS);
    return {
      "`PUT /orders/:id`": await run("/orders/", 204, ms),
      "HTTP alone: a path that is not there": await run("/nothing/", 404, ms),
    };
  } finally {
    await Promise.all(members.map((member) => member.end("SIGKILL")));
  }
}

async function serving(port: number): Promise<void> {
  for (let tries = 0; tries < 200; tries++, await setTimeout(250)) {
    const response = await fetch(`http://127.0.0.1:${port}/orders/none`).catch(() => {});
    await response?.text();
    if (response?.status === 404) return;
  }
  throw new Error(`No server listens on port ${port}`);
}
