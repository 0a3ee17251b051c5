/**
 * Where the suite of all strategies runs: in virtual time, or on real ports and a real etcd.
 *
 * @module
 */
import { eventually } from "./client/_harness.ts";
import { EtcdError } from "./client/key_value.ts";
import { Cluster } from "../../cluster/cluster.ts";
import { coordination } from "../coordination.ts";
import type { JoinOptions } from "../../cluster/join.ts";
import type { MemoryCoordination } from "../memory/memory.ts";
import { Members } from "./_harness.ts";
import { EtcdGateway, EtcdStrategy, keysOf } from "./mod.ts";

/** The environment of one test cluster. */
export interface TestBackend {
  join(name: string, options: JoinOptions): Promise<Cluster>;
  /** Assertions that hold after so much virtual time. In real time they must come to hold, however slow the machine is. */
  after(ms: number, check: () => unknown): Promise<unknown>;
  crash(name: string): void;
  close(): Promise<void>;
}

const logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

export function virtualBackend(coordination: MemoryCoordination): TestBackend {
  return {
    join: (name, options) => Cluster.join({ name, coordination, logger, ...options }),
    after: (ms, check) => coordination.advance(ms).then(check),
    crash: (name) => coordination.crash(name),
    close: () => Promise.resolve(),
  };
}

/** A crash permanently drops all connections, to etcd and to peers. */
export function etcdBackend(endpoints: readonly string[]): TestBackend {
  const members = new Members({ endpoints });
  const crashes = new Map<string, () => void>();
  const crashable = coordination("etcd", {
    durable: false,
    load: () =>
      Promise.resolve((strategyOptions) => {
        const etcd = new EtcdGateway({ endpoints, timeoutMs: 700 });
        const keys = keysOf("/clusterkit", strategyOptions.clusterName);
        crashes.set(strategyOptions.name, () => {
          etcd.range = etcd.swap = () => Promise.reject<never>(new EtcdError("away", "crashed"));
          void strategyOptions.transport.close();
        });
        return new EtcdStrategy({
          ...strategyOptions,
          leaseMs: 5_000,
          etcd,
          keys,
          stores: undefined,
        });
      }),
  });
  return {
    join: (name, options) => members.join(name, { ...options, coordination: crashable }),
    after: (_, check) => eventually(check),
    crash: (name) => crashes.get(name)!(),
    close: () => members.close(),
  };
}
