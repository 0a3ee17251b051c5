// @ts-nocheck: test code
/**
 * Where the suite of all strategies runs: in virtual time, or on real ports and a real service.
 *
 * @module
 */
import { eventually } from "../etcd/client/_harness.ts";
import { type KeyValue, KeyValueError, type Mirror } from "./key_value.ts";
import { Cluster } from "../../cluster.ts";
import { coordination } from "../coordination.ts";
import type { JoinOptions } from "../../join.ts";
import type { MemoryCoordination } from "../memory/memory.ts";
import { Members } from "./_harness.ts";
import { keysOf } from "./document.ts";
import { ExternalStrategy } from "./external_strategy.ts";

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

/** A crash permanently drops all connections, to the service and to peers. */
export function externalBackend(connect: () => KeyValue): TestBackend {
  const crashes = new Map<string, () => void>();
  const crashable = coordination("external", {
    durable: false,
    load: () =>
      Promise.resolve((strategyOptions) => {
        const keyValue = connect();
        const mirrors: Mirror[] = [];
        const mirror = keyValue.mirror.bind(keyValue);
        keyValue.mirror = (options) => mirrors[mirrors.push(mirror(options)) - 1]!;
        crashes.set(strategyOptions.name, () => {
          keyValue.get = keyValue.swap = () =>
            Promise.reject<never>(new KeyValueError("away", "crashed"));
          for (const one of mirrors) one.close();
          void strategyOptions.transport.close();
        });
        return new ExternalStrategy({
          ...strategyOptions,
          leaseMs: 5_000,
          keyValue,
          keys: keysOf("/clusterkit", strategyOptions.clusterName),
          stores: undefined,
        });
      }),
  });
  const members = new Members({}, () => crashable);
  return {
    join: (name, options) => members.join(name, options),
    after: (_, check) => eventually(check),
    crash: (name) => crashes.get(name)!(),
    close: () => members.close(),
  };
}
