/**
 * Members of one cluster on a real etcd or PostgreSQL, each with a port of its own.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../etcd/client/_harness.ts";
import { Cluster } from "../../cluster.ts";
import { engineInternalsOf } from "../../member/internals.ts";
import type { JoinOptions } from "../../join.ts";
import type { Coordination } from "../coordination.ts";
import { etcd, type EtcdOptions } from "../etcd/etcd.ts";

/** Closes all members on disposal. */
export class Members<Options = EtcdOptions> {
  readonly clusterName: string = `test-${Math.random().toString(36).slice(2)}`;
  readonly prefix: string = `/clusterkit/${this.clusterName}/`;
  /** What all of them logged. */
  readonly log: string[] = [];
  readonly #options: Options;
  readonly #strategy: (options: Options) => Coordination;
  readonly #all: Promise<Cluster>[] = [];
  readonly #closed = new AbortController();

  constructor(options: NoInfer<Options>, strategy = etcd as (options: Options) => Coordination) {
    this.#strategy = strategy;
    this.#options = options;
  }

  join(name: string, options: JoinOptions = {}, more: Partial<Options> = {}): Promise<Cluster> {
    const say = (message: string) => void this.log.push(`${name}: ${message}`);
    const joining = Cluster.join({
      name,
      clusterName: this.clusterName,
      coordination: this.#strategy({ ...this.#options, ...more }),
      listen: "127.0.0.1:0",
      closeOnSignals: false,
      logger: { debug: () => {}, info: say, warn: say, error: say },
      signal: this.#closed.signal,
      ...options,
    });
    joining.catch(() => {});
    this.#all.push(joining);
    return joining;
  }

  /** Waits for a line of the log. */
  logged(pattern: RegExp): Promise<string> {
    return eventually(() => {
      const line = this.log.find((one) => pattern.test(one));
      assert(line !== undefined, `${pattern} was not logged`);
      return line;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all(this.#all.map((one) => one.then((cluster) => cluster.close(), () => {})));
  }
}

/** Whether a member is the controller. */
export function decides(cluster: Cluster): boolean {
  return engineInternalsOf(cluster, "look").running("look").strategy.controller?.self === true;
}

/** Waits until these are one healthy cluster in which each leads its share. */
export function settled(all: readonly Cluster[]): Promise<void> {
  return eventually(() => {
    for (const one of all) {
      const led = one.partitions.filter(({ id }) => one.isLeader(id)).length;
      const { status, ready, reasons } = one.health;
      assertEquals([status, ready, reasons], ["healthy", true, []]);
      assertEquals([one.members.length, one.version], [all.length, all[0]!.version]);
      assert(Math.abs(led - one.partitions.length / all.length) < 1, `one leads ${led}`);
    }
  });
}
