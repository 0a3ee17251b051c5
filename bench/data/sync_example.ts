import { connect } from "node:net";
import { setTimeout } from "node:timers/promises";
import { freePorts, MemberProcess } from "../../tests/_harness_members.ts";
import { type Bench, type Rows, together, WARM_MS } from "./bench.ts";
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
    const puts = Array.from({ length: 3 * callers }, (_, i) => connection(ports[i % 3]!));
    const run = (path: string, status: number, ms: number) =>
      together([flatOut(puts.length, ms, (key, caller) => puts[caller]!(path + key, status))]);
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
  throw new Error(`Nobody serves port ${port}`);
}

/** Cheaper than `fetch`, which would take the processors from the members. */
function connection(port: number): (path: string, status: number) => Promise<void> {
  let call: PromiseWithResolvers<void> | undefined;
  let expected = "";
  const socket = connect(port, "127.0.0.1").setNoDelay(true);
  socket.on("error", (error) => call?.reject(error));
  socket.on("data", (chunk) => {
    const text = chunk.toString("latin1");
    if (text.startsWith(expected)) call?.resolve();
    else if (text.startsWith("HTTP/")) call?.reject(new Error(text));
  });
  return (path, status) => {
    expected = `HTTP/1.1 ${status}`;
    socket.write(
      `PUT ${path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-length: ${VALUE.length}\r\n\r\n${VALUE}`,
    );
    return (call = Promise.withResolvers()).promise;
  };
}
