import { startRedis } from "../../tests/support/redis.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import type { Bench } from "./harness.ts";
import type { functions } from "./redis_client.ts";

/** A primary, two replicas and three client processes. */
export interface Redis extends AsyncDisposable {
  readonly clients: readonly Remote<typeof functions>[];
}

/** Resolves when both replicas acknowledge writes. With `fsync`, each write is synced. */
export async function startRedisClients({ command }: Bench, fsync: boolean): Promise<Redis> {
  await using cleanup = new AsyncDisposableStack();
  const primary = cleanup.use(await startRedis({ fsync }));
  for (const _ of [1, 2]) cleanup.use(await startRedis({ fsync, primary }));
  const program = new URL("./redis_client.ts", import.meta.url);
  const clients = [0, 1, 2].map(() => cleanup.use(startRemote<typeof functions>(command, program)));
  await Promise.all(clients.map((one) => one.call("connect", primary.port)));
  return Object.assign(cleanup.move(), { clients });
}
