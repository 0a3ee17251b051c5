/** A member in its runtime's default server, which the checks control from another process. */
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { Hono } from "hono";
import { swim } from "../../gossip/swim/mod.ts";
import { Cluster, Node } from "../../mod.ts";
import { FileLogStore, FileSnapshotStore } from "../../raft/mod.ts";
import { defaultServer } from "../../transport/http1/_harness.ts";
import { serveCalls } from "../support/remote.ts";
import { openRaft } from "./_harness.ts";
import { eventually } from "../support/program.ts";
import { http2 } from "../../transport/http2.ts";

export interface MemberSettings {
  readonly kind: "Node" | "RaftNode" | "Cluster";
  readonly port: number;
  /** The advertised address, which may be that of a wiretap. */
  readonly addr: string;
  readonly seeds: readonly string[];
  readonly secret: string | false;
  /** The text that the member stores. A `Node` has it in its name. */
  readonly value: string;
  readonly dir: string;
  /** For a stranger: a proxy in front of each seed but the first. */
  readonly via?: readonly string[];
}

interface Mounted {
  routes(): Hono;
  /** Resolves once the others have admitted it. */
  start(): Promise<unknown>;
  work(): unknown;
  /** Follows the embedding guide. */
  close(idle: () => Promise<void>, stopServer: () => Promise<unknown>): Promise<void>;
}

const KINDS: Record<
  MemberSettings["kind"],
  (settings: MemberSettings) => Mounted | Promise<Mounted>
> = {
  Node({ addr, seeds, secret, value, via }) {
    const gossip = swim({ compression: false }); // or the wiretap could never see a name
    const node = new Node({
      name: value + addr,
      advertiseAddr: addr,
      clusterName: "c",
      secret,
      gossip,
    });
    return {
      routes: () => node.routes(),
      async start() {
        await node.start(via ?? seeds);
        if (!via) await node.changeState("participant");
      },
      work: () => node.sharder.lookup("key", 1, "readWrite"),
      close: (idle) => idle().then(() => node.stop()),
    };
  },

  async RaftNode({ addr, seeds, secret, value, dir, via }) {
    // A stranger poses as the first voter, which has not started yet.
    const transport = http2(), dial = transport.dial.bind(transport);
    if (via) transport.dial = (to, options) => dial(via[seeds.indexOf(to) - 1]!, options);
    const node = await openRaft(
      via ? seeds[0]! : addr,
      seeds,
      via
        ? {
          secret,
          transport,
        }
        : {
          secret,
          transport,
          logger: console,
          log: new FileLogStore({ directory: dir, cluster: "c", nodeId: addr }),
          snapshots: new FileSnapshotStore({ directory: `${dir}/snap` }),
        },
    );
    const work = () => node.propose(new TextEncoder().encode(value));
    return {
      routes: () => node.routes(),
      async start() {
        if (!via) return await eventually("a command commits", work);
        const streams = () => node.stats.transport;
        await eventually(
          "it has dialled",
          () => streams().streamsOpened > 0 || streams().streamsFailed >= 8,
        );
        if (streams().streamsOpened === 0) throw new Error("No voter accepts its streams");
      },
      work,
      close: (idle) => idle().then(() => node.close()),
    };
  },

  Cluster({ addr, seeds, secret, value, via }) {
    const cluster = new Cluster({ advertiseAddr: addr, secret });
    return {
      routes: () => cluster.routes(),
      start: () => cluster.start(via ?? seeds.slice(1)),
      work: () => cluster.store("cards").set(crypto.randomUUID(), value),
      close: (idle, stopServer) =>
        cluster.close({
          async drain(state) {
            await idle();
            if (!state.needsServer) await stopServer();
          },
        }),
    };
  },
};

let member: Mounted;

const functions = {
  async listen(settings: MemberSettings): Promise<void> {
    member = await KINDS[settings.kind](settings);
    const requests = new Set<Promise<unknown>>();
    const app = new Hono().route("/", member.routes()).post("/work", async (c) => {
      const request = Promise.resolve(member.work()).then(() =>
        delay(Number(c.req.query("ms") ?? 0))
      ).then(member.work);
      requests.add(request);
      await request.finally(() => requests.delete(request));
      return c.text(`${process.pid}`);
    });
    const server = await defaultServer(app.fetch, { port: settings.port });
    process.once("SIGTERM", async () => {
      let stopped: Promise<unknown> | undefined;
      const stopServer = () => stopped ??= server.shutdown();
      console.log(`${requests.size} running requests`);
      await member.close(async () => void await Promise.allSettled(requests), stopServer);
      await stopServer();
      process.exit(0);
    });
  },
  start: (): Promise<void> => member.start().then(() => {}),
};

serveCalls(functions);
