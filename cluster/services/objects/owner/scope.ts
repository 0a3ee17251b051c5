/**
 * What the parts of an object may use of the partition and the slot that contain them.
 *
 * @module
 */
import type { Alarms } from "./alarms.ts";
import type { EventSink } from "./event.ts";
import type { Hold } from "./hold.ts";
import type { OwnerServices } from "./services.ts";
import type { ObjectId } from "./slot_id.ts";
import type { LoadedStorage } from "./loaded_storage.ts";
import type { OwnedData } from "./owned_data.ts";

/** An owned partition, as its objects see it. */
export interface PartitionScope {
  readonly token: number;
  readonly phase: "starting" | "serving" | "draining" | "ended";
  readonly alarms: Alarms;
  readonly hold: Hold;
  /** Set once the data can be read and written. */
  readonly data: OwnedData | undefined;
  /** Requests {@link data}. A partition whose objects never do stays empty, and moves without a transfer. */
  openData(): void;
  /** Whether this member may act for the partition now. Drops the partition if the lease has expired. */
  checkLease(): boolean;
  /** Ends all activations at once, without `stop`, as nothing can be committed any more. */
  drop(): void;
  /** Counts an object as busy until {@link release}. A handoff waits for busy objects. */
  retain(): void;
  release(): void;
  recordDeactivation(): void;
  /** Removes a slot that holds nothing. */
  removeSlot(slot: ObjectId): void;
}

/** An object's slot, as its activations and sockets see it. */
export interface ObjectScope extends ObjectId, EventSink {
  readonly services: OwnerServices;
  readonly partition: PartitionScope;
  /** The next activation must not start before this is 0, as it would not see these writes. */
  uncommittedWrites: number;
  /** Returns the entries that were loaded for the current activation, once. */
  takeEntries(): LoadedStorage;
  /** Makes all possible progress: ends an activation, starts the next, runs queued events. */
  advance(): void;
}
