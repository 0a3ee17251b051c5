import { bootstrapState } from "../../../../raft/core/bootstrap.ts";
import type { RaftEffect, Recovered } from "../../../../raft/core/contract.ts";
import type { Index } from "../../../../raft/core/entry.ts";
import type { Persist } from "../../../../raft/log_store.ts";
import { ieee } from "../../../../raft/wal/core/checksum.ts";
import type { WalOptions } from "../../../../raft/wal/core/wal_contract.ts";
import { LogOnDisk } from "../../../disk/log_on_disk.ts";
import { ViolationError } from "../../../violation.ts";
import { LogModel } from "./log_model.ts";
import type { Environment, Machine, StoredSnapshot } from "./machine.ts";

type LogEffects = ReturnType<LogOnDisk["step"]>;
type Lane = LogOnDisk["lanes"][number];

/** Callbacks from a disk to its process. */
export interface DiskOwner {
  readonly isDead: boolean;
  /** Schedules a task, which is skipped if the process crashes first. */
  readonly later: (us: number, task: () => void) => void;
  /** Runs a task after the current one. */
  readonly run: (task: () => void) => void;
  /** Called just before a write is recorded as durable. */
  readonly durable: (write: Persist) => void;
  /** Performs an effect that was waiting for a write. */
  readonly act: (effect: RaftEffect) => void;
  /** Called after a write and its dependent effects have completed. */
  readonly persisted: (token: number) => void;
  /** Called when the disk has failed permanently. */
  readonly poisoned: () => void;
}

/** The settings of a machine's log. */
export function walOptionsOf({ slot }: Machine, segmentBytes: number): WalOptions {
  const storageId = Uint8Array.from({ length: 16 }, (_, i) => 17 * i + slot);
  return { storageId, segmentBytes, checksum: ieee };
}

/**
 * The storage of one process: its snapshots, the production log on a simulated disk, and models of
 * the issued and durable writes.
 */
export class ProcessDisk {
  /** The state recovered at startup. */
  readonly recovered: Recovered;
  /** The log including all issued writes. */
  readonly issued: LogModel;
  /** The durable part of the log. */
  readonly durable: LogModel;
  readonly #machine: Machine;
  readonly #world: Environment;
  readonly #owner: DiskOwner;
  readonly #log: LogOnDisk;
  readonly #writes: { readonly effect: Persist; readonly then: RaftEffect[] }[] = [];
  /** Completed writes that did not require a sync. */
  #unsynced: Persist[] = [];
  readonly #lanes = new Set<Lane>();
  /** Completion callbacks of the inbound snapshots that are not stored yet. */
  readonly #senders = new Set<(isKept: boolean) => void>();

  /**
   * Recovers the machine's storage.
   *
   * @throws {ViolationError} When durable data is missing or altered.
   */
  constructor(machine: Machine, world: Environment, owner: DiskOwner) {
    this.#machine = machine;
    this.#world = world;
    this.#owner = owner;
    const found = {
      expected: machine.durable !== undefined,
      snapshots: machine.snapshots.map(({ meta }) => meta),
    };
    this.#log = new LogOnDisk(machine.disk, walOptionsOf(machine, world.segmentBytes), found);
    this.recovered = this.#recover();
    this.durable = new LogModel(this.recovered);
    machine.durable = this.durable;
    this.issued = this.durable.copy();
    machine.torn = [];
  }

  /** Starts a write. Effects pushed to the returned array run after it completes. */
  write(effect: Persist): RaftEffect[] {
    const then: RaftEffect[] = [];
    this.#writes.push({ effect, then });
    this.#onLog(this.#log.step({ type: "append", effect }));
    return then;
  }

  /** Starts flushing the issued writes. */
  flush(): void {
    this.#onLog(this.#log.step({ type: "flush" }));
  }

  /** Drops the log up to an index. */
  compact(through: Index): void {
    this.issued.compact(through);
    this.durable.compact(through);
    this.#onLog(this.#log.step({ type: "compact", through }));
  }

  /** Schedules the next disk step of each idle lane. */
  perform(): void {
    const { diskUs } = this.#machine;
    for (const lane of this.#log.lanes) {
      if (this.#lanes.has(lane)) continue;
      this.#lanes.add(lane);
      const kind = this.#log.pending(lane)?.type;
      const us = kind === "sync" || kind === "syncDirectory" ? diskUs.sync : diskUs.write;
      this.#owner.later(us * (0.5 + this.#world.random()), () => {
        this.#lanes.delete(lane);
        this.#onLog(this.#log.perform(lane));
        if (!this.#owner.isDead) this.#owner.run(() => {});
      });
    }
  }

  /** Records the unfinished writes at a crash. Recovery may find any prefix of them. */
  tear(): void {
    this.#machine.torn = [...this.#unsynced, ...this.#writes.map(({ effect }) => effect)];
    for (const ended of this.#senders) ended(false);
  }

  /** Stores an inbound snapshot. `ended` receives `false` if the process crashes first. */
  receive(snapshot: StoredSnapshot, ended: (isKept: boolean) => void): void {
    this.#senders.add(ended);
    this.#owner.later(this.#machine.diskUs.sync * 2, () => {
      this.#senders.delete(ended);
      this.keep(snapshot);
      ended(true);
    });
  }

  /** Stores a snapshot, retaining at most two that precede the one that the log references. */
  keep(snapshot: StoredSnapshot): void {
    const machine = this.#machine;
    const all = [...machine.snapshots, snapshot].sort((a, b) => a.meta.index - b.meta.index);
    const named = all.findLastIndex(({ meta }) =>
      meta.index <= (this.durable.snapshot?.index ?? 0)
    );
    machine.snapshots = all.slice(Math.max(0, named - 2));
  }

  /** Recovers the log, which must contain all durable writes and a prefix of the others. */
  #recover(): Recovered {
    const machine = this.#machine;
    const { opened, unmarked } = this.#log.recovery;
    if (machine.durable === undefined) {
      const { initialVoters } = this.#world;
      if (!initialVoters.includes(machine.id)) return opened;
      const bootstrap = bootstrapState(initialVoters.map((id) => ({ id, address: `${id}:1` })));
      this.#writeNow({ entries: bootstrap.entries, hardState: bootstrap.hardState });
      return bootstrap;
    }
    const found = new LogModel(opened).signature;
    const model = machine.durable.copy();
    let isKnown = model.signature === found;
    for (const effect of machine.torn) {
      if (isKnown) break;
      model.write(effect);
      isKnown = model.signature === found;
    }
    // Recovery uses a snapshot even if the crash preceded its marker in the log.
    const snapshotIndex = opened.snapshot?.index ?? 0;
    if (!isKnown || snapshotIndex < (machine.durable.snapshot?.index ?? 0)) {
      throw new ViolationError(
        "disk-keeps",
        `${machine.id} recovered ${found} after snapshot ${snapshotIndex}, but ${machine.durable.signature} was durable`,
      );
    }
    if (unmarked !== undefined) this.#writeNow({ entries: [], snapshot: unmarked });
    return opened;
  }

  #writeNow(write: Omit<Persist, "type" | "token" | "sync">): void {
    this.#log.step({ type: "append", effect: { type: "persist", token: 0, sync: true, ...write } });
    this.#log.step({ type: "flush" });
    for (let [lane] = this.#log.lanes; lane !== undefined; [lane] = this.#log.lanes) {
      this.#log.perform(lane);
    }
  }

  #onLog(effects: LogEffects): void {
    for (const effect of effects) {
      if (effect.type === "durable") {
        const { token } = effect;
        this.#owner.run(() => this.#written(token));
      } else if (effect.type === "poisoned") {
        this.#owner.poisoned();
        return;
      }
    }
  }

  #written(token: number): void {
    const owner = this.#owner;
    while (this.#writes.length > 0 && this.#writes[0]!.effect.token <= token && !owner.isDead) {
      const { effect, then } = this.#writes.shift()!;
      this.#unsynced.push(effect);
      if (effect.sync) {
        for (const write of this.#unsynced) {
          owner.durable(write);
          this.durable.write(write);
        }
        this.#unsynced = [];
      }
      for (const dependent of then) {
        if (owner.isDead) return;
        owner.act(dependent);
      }
      if (!owner.isDead) owner.persisted(effect.token);
    }
  }
}
