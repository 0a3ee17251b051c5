/**
 * An etcd with a slow disk, as its clients see it.
 *
 * @module
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";

/** A relay in front of an endpoint. Writes arrive late, also when their caller has given up; reads and watches pass at once. */
export async function slowWrites(
  endpoint: string,
  delayMs: () => number,
): Promise<{ readonly url: string } & Disposable> {
  const server = createServer((caller) => {
    const etcd = connect(Number(new URL(endpoint).port), "127.0.0.1");
    let lateMs: number | undefined;
    caller.on("data", (chunk) => {
      lateMs ??= String(chunk).startsWith("POST /v3/kv/txn") ? delayMs() : 0;
      setTimeout(() => etcd.write(chunk), lateMs);
    });
    caller.on("error", () => {}).on("close", () => setTimeout(() => etcd.destroy(), lateMs));
    etcd.on("error", () => caller.destroy()).pipe(caller);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => void server.close(),
  };
}
