import type { KeyValue } from "../../etcd/key_value.ts";
import type { Stores } from "../raft/stores.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { Keys } from "./document.ts";

/** What the parts of this strategy are told. */
export interface EtcdStrategyOptions extends StrategyOptions {
  readonly leaseMs: number;
  readonly etcd: KeyValue;
  readonly keys: Keys;
  /** The member's directory, if it has one. */
  readonly stores: Pick<Stores, "open" | "remember" | "close"> | undefined;
}
