/** The calls of `bench:values`. They use only the public interface, so they also run on earlier releases. */
import { type Cluster, listen } from "@ck/cluster";
import { createAdapter } from "@ck/cluster/adapters/socket.io";
import { createClient } from "@ck/cluster/client";
import { exclusive } from "@ck/cluster/jobs";
import { channel } from "@ck/cluster/messaging";
import { Server } from "socket.io";

const MEMBERS = 3;
const KEYS = 140;
const SUBSCRIBERS = 1_000;
const ANSWER_BYTES = 200;

type Call = (number: number) => Promise<unknown>;

/** One row of the table. */
export interface Row {
  readonly callers: number;
  /** Runs on every member. Only the first one's result is called. */
  open(cluster: Cluster, secret: string): Call | Promise<Call>;
}

/** Rows as an ORM returns them, of about this length as JSON. */
function records(length: number, dateOf: (date: Date) => unknown = (date) => date): unknown[] {
  return Array.from({ length: Math.ceil(length / 175) }, (_, id) => ({
    id,
    title: `Product number ${id}`,
    price: id * 1.25,
    tags: ["new", "sale"],
    owner: { id: id % 97, name: "Ada Lovelace" },
    active: true,
    createdAt: dateOf(new Date(1.7e12 + id * 1e6)),
  }));
}

function page(length: number): string {
  return '<li><a href="/products/1">Product</a> 9 €</li>\n'.repeat(length / 50);
}

function write(name: string, value: unknown, callers: number = 8): Row {
  return {
    callers,
    open: (cluster) => (number) => cluster.store(name).set(String(number % KEYS), value),
  };
}

/** Too many keys for their decoded forms to be shared. */
function read(name: string, value: unknown, options: { readonly ttlMs?: number } = {}): Row {
  return {
    callers: 8,
    open(cluster) {
      const store = cluster.store(name, options);
      return async (number) => {
        const key = String(number % KEYS);
        return await store.get(key) ?? await store.set(key, value);
      };
    },
  };
}

/** A call ends when the last subscriber of every member has the message. */
async function fanOut(cluster: Cluster): Promise<Call> {
  const [news, receipts] = [channel(cluster, "news"), channel(cluster, "receipts")];
  let left = 0, done = (): void => {};
  await receipts.subscribe(() => void (--left === 0 && done()));
  for (let i = 1; i < SUBSCRIBERS; i++) await news.subscribe(() => {});
  await news.subscribe(() => receipts.publish(1));
  const message = records(1_000);
  return () =>
    Promise.all([
      new Promise<void>((resolve) => [left, done] = [MEMBERS, resolve]),
      news.publish(message),
    ]);
}

/** No socket is connected, so only the adapter works. */
function broadcast(cluster: Cluster): Call {
  const io = new Server({ adapter: createAdapter(cluster) }).on("sync", (reply) => reply(1));
  const body = records(50_000, (date) => date.toISOString());
  return () => {
    io.to("lobby").emit("said", body);
    return io.serverSideEmitWithAck("sync");
  };
}

function forward(body: Uint8Array<ArrayBuffer> | null): Row {
  return {
    callers: 12,
    async open(cluster) {
      const answer = async (request: Request) => {
        await request.arrayBuffer();
        return new Response(new Uint8Array(ANSWER_BYTES));
      };
      if (cluster.self.services.http === undefined) {
        await cluster.updateSelf({ services: { http: (await listen({ fetch: answer })).addr } });
      }
      const keys = Array.from({ length: KEYS }, (_, i) => String(i))
        .filter((key) => !cluster.isLeader(key));
      const init = { method: body ? "POST" : "GET", body, headers: { cookie: "sid=abc" } };
      return async (number) => {
        const request = new Request("http://shop/answer", init);
        const response = await cluster.forward(keys[number % keys.length]!, request);
        const { length } = await response.bytes();
        if (length !== ANSWER_BYTES) throw new Error(`The leader has answered ${response.status}`);
      };
    },
  };
}

async function lockFromClient({ self }: Cluster, secret: string): Promise<Call> {
  const client = await createClient({ endpoints: [self.addr], secret });
  return (number) => exclusive(client, `invoice:${number}`, () => 1);
}

/** By name, in the order of the table. */
export const ROWS: Readonly<Record<string, Row>> = {
  "set-plain": write("plain", records(50_000, (date) => date.toISOString())),
  "set-dated": write("dated", records(50_000)),
  "get-dated": read("dated", records(50_000)),
  "set-bytes": write("bytes", crypto.getRandomValues(new Uint8Array(50_000))),
  "set-page": write("pages", page(900_000), 1),
  "get-expiring": read("expiring", records(1), { ttlMs: 4_000 }),
  "fan-out": { callers: 1, open: fanOut },
  "socket.io": { callers: 8, open: broadcast },
  "forward-get": forward(null),
  "forward-post": forward(new Uint8Array(ANSWER_BYTES)),
  "client-lock": { callers: 24, open: lockFromClient },
};
