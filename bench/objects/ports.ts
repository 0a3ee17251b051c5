import { randomInt } from "node:crypto";
import { createServer } from "node:net";

/** Free ports below those that the system gives to connections: so none is taken while its server starts, or is down. */
export async function lastingPorts(count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let port = randomInt(12_000, 30_000); port < 32_768; port++) {
    const isFree = await new Promise((resolve) => {
      const server = createServer().on("error", () => resolve(false));
      server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
    });
    if (isFree && ports.push(port) === count) return ports;
  }
  throw new Error(`Cannot find ${count} free ports`);
}
