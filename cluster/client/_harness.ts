// @ts-nocheck: test code
/**
 * Members that decide in virtual time, each with a real server for clients.
 *
 * @module
 */
import { Hono } from "hono";
import { cors } from "hono/cors";
import type { Cluster } from "../cluster.ts";
import { settled } from "../http/_harness.ts";
import type { JoinOptions } from "../join.ts";
import type { MemoryCoordination } from "../coordination/memory/memory.ts";
import type { ClusterView } from "../coordination/view.ts";
import { listen, type Listener } from "../../transport/mod.ts";
import { type ClientOptions, type ClusterClient, createClient } from "./mod.ts";

/** `a`, `b` and `c`. `/who` is answered by the leader of `key` with its name and the body, and refused by others. */
export interface Shop extends AsyncDisposable {
  readonly coordination: MemoryCoordination;
  readonly members: Readonly<Record<Name, Cluster>>;
  readonly servers: Readonly<Record<Name, Listener>>;
  /** Led by `c`. */
  readonly key: string;
  /** Name and path of each request. */
  readonly asked: string[];
  /** Closed with the shop. */
  connect(at: Name, options?: ClientOptions): Promise<ClusterClient>;
  /** Until the others have noticed. */
  crash(name: Name): Promise<void>;
}

type Name = "a" | "b" | "c";

/** Opens one. */
export async function shop(options: JoinOptions = {}, given?: MemoryCoordination): Promise<Shop> {
  const names = ["a", "b", "c"] as const;
  const apps = names.map(() => new Hono());
  const asked: string[] = [];
  const listeners = await Promise.all(apps.map((app, i) =>
    listen({
      fetch(request) {
        asked.push(`${names[i]} ${new URL(request.url).pathname}`);
        return app.fetch(request);
      },
    })
  ));
  const byName = <T>([a, b, c]: T[]) => ({ a: a!, b: b!, c: c! });
  const servers = byName(listeners);
  const { coordination, members, a } = await settled(names, (name) => {
    const { addr } = servers[name as Name];
    return { services: { http: addr, api: addr }, ...options };
  }, given);
  const key = Array.from({ length: 99 }, (_, i) => `k${i}`).find((one) =>
    a.leader(one)!.name === "c"
  )!;
  members.forEach((cluster, i) =>
    apps[i]!.use(cors({ origin: "*", exposeHeaders: ["x-cluster-epoch"] }))
      .route("/cluster", cluster.api())
      .all("/who", async (c) => {
        const answer = cluster.self.name + await c.req.text();
        return cluster.isLeader(key)
          ? c.text(answer)
          : c.body(null, 503, { "x-cluster-epoch": `${cluster.version}` });
      })
  );
  const clients: ClusterClient[] = [];
  return {
    coordination,
    members: byName(members),
    servers,
    key,
    asked,
    async connect(at, options) {
      clients.push(
        await createClient({
          endpoints: [servers[at].addr],
          timeoutMs: 30_000,
          connectTimeoutMs: 30_000,
          ...options,
        }),
      );
      return clients.at(-1)!;
    },
    async crash(name) {
      coordination.crash(name);
      await coordination.advance(6_000);
    },
    async [Symbol.asyncDispose]() {
      for (const one of [...clients, ...listeners]) await one.close();
    },
  };
}

/** Waits until a client sees something. */
export async function sees(
  client: ClusterClient,
  holds: (view: ClusterView) => boolean,
): Promise<void> {
  for await (const view of client.watch({ signal: AbortSignal.timeout(45_000) })) {
    if (holds(view)) return;
  }
  throw new Error(`The client never saw ${holds}: ${client.problems}`);
}

/** A view without who looks at it. */
export function plain({ version, members, partitions }: ClusterView): string {
  return JSON.stringify(
    { version, members, partitions },
    (name, value) => name === "self" ? undefined : value,
  );
}
