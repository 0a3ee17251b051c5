// @ts-nocheck: test code
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import type { Cluster } from "../cluster/mod.ts";
import { clusterOf, usageOf } from "../cluster/store/_harness.ts";
import { storeNamespace } from "../cluster/store/core/keys.ts";

/** Keys that a request can bring. The long ones differ only at their ends, or straddle a limit. */
export const ODD_KEYS: readonly string[] = [
  "__proto__",
  "constructor",
  "a\0b",
  "\ud800",
  "\ud801",
  "ключ 🔑",
  ...[1_015, 1_023, 1_024, 4_097, 200_000].flatMap((length) =>
    ["\ud800", "\ud801"].map((end) => end.padStart(length, "k"))
  ),
];

/** Five members in virtual time, so that no member has a replica of every partition. */
export function fiveMembers(): ReturnType<typeof clusterOf> {
  return clusterOf("abcde", { partitions: 16 });
}

/** The memory of a store on all members, including expired entries. */
export function heldBytes(members: readonly Cluster[], store: string): number {
  return members.reduce((sum, member) => sum + usageOf(member).bytesOf(storeNamespace(store)), 0);
}

/** Serves on a free loopback port. */
export async function serve(listener: RequestListener): Promise<AsyncDisposable & { url: string }> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      await closed;
    },
  };
}
