/**
 * One copy of the application in `bench:overload`. Each request reads a session, increments a counter
 * and renders a page. A member also holds a lock, and runs a job every second.
 *
 * @module
 */
import { createServer } from "node:http";
import { Hono } from "hono";
import { Cluster, type JoinOptions, postgres } from "../../mod.ts";
import { internalsOf } from "../../cluster/member/internals.ts";
import { leaseLengthsOf } from "../../cluster/coordination/core/timing.ts";
import { untilAborted } from "../../kit/scheduling/clock_waits.ts";
import { exclusive, once } from "../../cluster/services/jobs/mod.ts";
import { serveCalls } from "../../tests/support/remote.ts";

const SECRET = "a secret of the benchmark";
const RENDER_MS = 5;
const KEEP_ALIVE_MS = 75_000;

/** How a copy runs. */
export interface CopyOptions {
  readonly port: number;
  /** Serves through Hono and the runtime's own server, which a member then shares. */
  readonly isMounted: boolean;
  readonly refusesOverload: boolean;
}

/** The damage that a member has suffered. */
export interface Losses {
  leases: number;
  locks: number;
  jobRuns: number;
}

const losses: Losses = { leases: 0, locks: 0, jobRuns: 0 };
const cell = new Int32Array(new SharedArrayBuffer(4));
let cluster: Cluster;

/** Uses no processor time, as if each copy had a core of its own. */
function block(ms: number): void {
  Atomics.wait(cell, 0, 0, ms);
}

async function serve(
  { port, isMounted }: CopyOptions,
  count: (key: string) => Promise<boolean>,
  routes: Hono = new Hono(),
): Promise<void> {
  const statusOf = async (key: string) => {
    if (!await count(key).catch(() => false)) return 503;
    block(RENDER_MS);
    return 200;
  };
  const hostname = "127.0.0.1";
  if (!isMounted) {
    const server = createServer(async ({ url }, response) => {
      response.statusCode = await statusOf(url!);
      response.end();
    });
    server.keepAliveTimeout = KEEP_ALIVE_MS;
    return await new Promise((listening) => server.listen(port, hostname, listening));
  }
  const { fetch } = new Hono().route("/", routes)
    .get("/:key", async (c) => c.body(null, await statusOf(c.req.path)));
  const { Bun } = globalThis as { Bun?: { serve(options: object): unknown } };
  if (Bun !== undefined) Bun.serve({ hostname, port, fetch });
  else if ("Deno" in globalThis) Deno.serve({ hostname, port, onListen() {} }, fetch);
  else {
    const serverOptions = { keepAliveTimeout: KEEP_ALIVE_MS };
    (await import("@hono/node-server")).serve({ hostname, port, fetch, serverOptions });
  }
}

/** The functions that the parent calls. */
export const functions = {
  async connect(options: CopyOptions, redisPort: number): Promise<void> {
    const redis = new (await import("ioredis")).Redis(redisPort, "127.0.0.1");
    await serve(options, async (key) => {
      await redis.get(`session ${key}`);
      return await redis.incr(`hits ${key}`) > 0;
    });
  },
  async join(
    options: CopyOptions,
    { listen, seeds, thread }: Pick<JoinOptions, "thread"> & { listen: string; seeds: string[] },
    connectionString: string | null,
  ): Promise<void> {
    const shared = connectionString === null
      ? { secret: SECRET }
      : { secret: SECRET, clusterName: "overload", coordination: postgres({ connectionString }) };
    const others = connectionString === null ? seeds : [];
    cluster = options.isMounted
      ? new Cluster({ ...shared, advertiseAddr: listen })
      : await Cluster.join({ ...shared, listen, seeds: others, thread: thread === true });
    const [sessions, hits] = [cluster.store("sessions"), cluster.store<number>("hits")];
    await serve(options, async (key) => {
      if (options.refusesOverload && cluster.isOverloaded) return false;
      await sessions.get(key);
      return (await hits.increment(key)).value > 0;
    }, options.isMounted ? cluster.routes() : undefined);
    if (options.isMounted) await cluster.start(others);
  },
  isSettled: (): boolean =>
    cluster.members.length === 3 && cluster.health.status === "healthy" && cluster.health.ready,
  isController: (): boolean =>
    internalsOf(cluster, "inspect").inner === undefined &&
    Boolean(Reflect.get(internalsOf(cluster, "inspect").running(""), "strategy")?.controller?.self),
  /** A slow start earns a longer lease, which would hide the onset of a fault. */
  hasLongerLease(): boolean {
    const { local } = internalsOf(cluster, "inspect").running("inspect");
    return local.leaseExpiresMs - performance.now() > leaseLengthsOf(local.leaseMs, true)[0];
  },
  /** Starts the work that an overload may cost. */
  hold(): void {
    const { local } = internalsOf(cluster, "inspect").running("inspect");
    let heldLease = true;
    setInterval(() => {
      if (heldLease && !local.holdsLease) losses.leases++;
      heldLease = local.holdsLease;
    }, 10);
    exclusive(cluster, `held by ${cluster.self.name}`, ({ signal }) => untilAborted(signal))
      .catch(() => {}).then(() => losses.locks++);
    once(cluster, `job of ${cluster.self.name}`, "* * * * * *", async ({ signal }) => {
      await new Promise((resolve) => setTimeout(resolve, 500));
      if (signal.aborted) losses.jobRuns++;
    });
  },
  /** Blocks in every turn of the event loop from now on. */
  keepBlocking(ms: number): void {
    const next = () => (block(ms), setTimeout(next, 0));
    setTimeout(next, 0);
  },
  /** Resolves once a write to each partition has succeeded. */
  async writeEverywhere(): Promise<void> {
    const keys = new Map<number, string>();
    for (let i = 0; keys.size < cluster.partitions.length; i++) {
      keys.set(cluster.partition(`${i}`), `${i}`);
    }
    await Promise.all(keys.values().map((key) => cluster.store("probes").set(key, true)));
  },
  losses: (): Losses => losses,
};

serveCalls(functions);
