import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/** Below the ephemeral range, so that no outgoing connection takes a port while its server starts or is down. */
const FIRST_PORT = 12_000;
const PORT_COUNT = 20_000;

let next = randomInt(PORT_COUNT);

/** Free ports of 127.0.0.1. Successive calls return different ones. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let tries = 0; ports.length < count; tries++) {
    if (tries === PORT_COUNT) throw new Error(`Cannot find ${count} free ports`);
    const port = FIRST_PORT + next++ % PORT_COUNT;
    const isFree = await new Promise((resolve) => {
      const server = createServer().on("error", () => resolve(false));
      server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
    });
    if (isFree) ports.push(port);
  }
  return ports;
}
