import type { KeyValue } from "./key_value.ts";
import type { MemberStorage } from "../storage/member_storage.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { Keys } from "./document.ts";
import type { PartitionStorage } from "../core/persistence/partition_storage.ts";
import type { Timing } from "../core/timing.ts";

/** Options shared by the parts of the external strategy. */
export interface ExternalStrategyOptions extends StrategyOptions {
  readonly leaseMs: number;
  readonly timing: Timing;
  readonly keyValue: KeyValue;
  readonly keys: Keys;
  /** Whether the cluster refuses other secrets even while it is stopped. */
  readonly pinSecret?: boolean;
  readonly storage?: PartitionStorage | undefined;
  /** The member's directory, if it has one. */
  readonly stores:
    | Pick<MemberStorage, "open" | "repaired" | "save" | "requireLevel" | "close">
    | undefined;
}
