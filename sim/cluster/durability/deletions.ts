import { engineInternalsOf } from "../../../cluster/member/internals.ts";
import type { Replicas } from "../../../cluster/store/server/replicas.ts";
import type { Journal } from "../../../cluster/store/wal/journal.ts";
import { type CrashPolicy, keepAll, type SimDisk } from "../../disk/disk.ts";
import type { Process } from "../process.ts";
import {
  JournalModel,
  type Removal,
  type ReplicaModel,
  type StoredWrite,
} from "./journal_model.ts";
import { isAside, storedJournals } from "./stored_journals.ts";
import { WriteHistory } from "./write_history.ts";

/** The power failure that is worst for a copy: the deletion is on the disk, and no unsynced name is. */
const LOSE_NAMES: CrashPolicy = { sector: keepAll.sector, name: () => false };

/** The part of a simulated world that the checks of its disks use. */
export interface DiskWorld {
  readonly time: { readonly nowMs: number };
  readonly slots: readonly Pick<Process, "name" | "addr">[];
  readonly living: ReadonlyMap<string, Process>;
  dataDisks(): ReadonlyMap<string, SimDisk>;
  count(kind: string): void;
}

/** Options of {@link Deletions}. */
export interface DeletionsOptions {
  readonly world: DiskWorld;
  readonly fail: (violation: string) => void;
}

/**
 * Checks that each acknowledged write of a replica that a member deletes, empties or truncates is on
 * another disk, or set aside. It reads the records of the journals, and none of the product's proofs.
 */
export class Deletions {
  readonly #options: DeletionsOptions;
  readonly #histories = new Map<number, WriteHistory>();
  /** The content of each process's journal, once that is open. */
  readonly #models = new WeakMap<Process, JournalModel>();
  readonly #givenUp: Promise<readonly JournalModel[]>[] = [];

  constructor(options: DeletionsOptions) {
    this.#options = options;
  }

  /** Follows the journal of a process that is about to replay it. */
  attach(process: Process): void {
    // With a thread, the replay begins before the application's side has started.
    engineInternalsOf(process.cluster, "inspect").onStart(({ persistence }) =>
      this.#tap(process, persistence.replicas)
    );
  }

  /** An operator is about to delete a disk's folders under `aside/`, and so gives their writes up. */
  giveUpAside(disk: SimDisk): void {
    this.#givenUp.push(storedJournals(disk, isAside));
  }

  #tap(process: Process, replicas: Replicas): void {
    const model = new JournalModel();
    const [apply, attach] = [replicas.apply.bind(replicas), replicas.attach.bind(replicas)];
    replicas.apply = (record) => {
      if (replicas.journal === undefined) model.apply(record);
      apply(record);
    };
    replicas.attach = (journal, ...rest) => {
      const add = journal.add.bind(journal);
      journal.add = (record, ...rest) => {
        add(record, ...rest);
        model.apply(record);
      };
      model.observer = {
        committed: (partition, write, previous) => this.#historyOf(partition).add(write, previous),
        removed: (partition, removal) => this.#check(process, journal, partition, removal),
      };
      this.#models.set(process, model);
      attach(journal, ...rest);
    };
  }

  #check(process: Process, journal: Journal, partition: number, removal: Removal): void {
    const { world, fail } = this.#options;
    const history = this.#historyOf(partition);
    const missingIn = (models: readonly JournalModel[], writes: readonly StoredWrite[]) => {
      const replicas = completeReplicas(models, partition);
      return writes.filter((write) => !history.isKept(write, replicas));
    };
    const due = [...removal.entries, ...removal.tail.filter((one) => history.isAcknowledged(one))];
    if (due.length === 0) return;
    world.count("deletions");
    const running = new Map(
      [...world.living.values()].flatMap((one) =>
        this.#models.has(one) ? [[one.addr, this.#models.get(one)!] as const] : []
      ),
    );
    const open = missingIn([...running.values()], due);
    if (open.length === 0) return;
    // The files of a running member may still show a replica that it has deleted too.
    const others = [...world.dataDisks()].filter(([addr]) => addr !== process.addr)
      .map(([addr, disk]) => storedJournals(disk, running.has(addr) ? isAside : undefined));
    const atMs = world.time.nowMs.toFixed(0);
    // A copy is set aside in the background, before the deletion reaches the disk.
    journal.afterSync(() => {
      const own = world.dataDisks().get(process.addr)?.fork();
      if (own === undefined || process.sim.dead) return;
      own.crash(LOSE_NAMES);
      Promise.all([storedJournals(own), ...others, ...this.#givenUp]).then((models) => {
        const [lost] = missingIn(models.flat(), open);
        if (lost === undefined) return world.count("deletions-kept-in-files");
        fail(
          `${process.name} ${removal.how} its replica of partition ${partition} at ${atMs} ms, ` +
            `and no disk keeps the acknowledged write ${describe(lost)}`,
        );
      }).catch((error) => fail(`the check of a deletion failed: ${error.stack}`));
    });
  }

  #historyOf(partition: number): WriteHistory {
    if (!this.#histories.has(partition)) this.#histories.set(partition, new WriteHistory());
    return this.#histories.get(partition)!;
  }
}

function completeReplicas(models: readonly JournalModel[], partition: number): ReplicaModel[] {
  return models.flatMap(({ replicas }) => replicas.get(partition) ?? [])
    .filter(({ isComplete }) => isComplete);
}

function describe({ key, text, position }: StoredWrite): string {
  return `${position}, of ${text?.slice(0, 40) ?? "no value"} to ${JSON.stringify(key)}`;
}
