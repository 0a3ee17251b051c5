import type { Prng } from "../../../kit/pure/prng.ts";
import { keyIn, partitionOf, type Process, sleep } from "../process.ts";
import { KEYS } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import { OperationHistory } from "../store/history.ts";
import type { ClusterWorld } from "../world.ts";
import { pick } from "./harms.ts";
import { Ledger } from "./ledger.ts";
import type { OlderDirectory } from "./older_directory.ts";

export const STORE = "orders";
/** Callers on each member, so that one partition that waits does not stop the calls to the others. */
const CALLERS = 3;

/** Overwrites and reads one key of each partition, and adds keys that are written only once. */
export class DiskClients implements Workload {
  readonly #world: ClusterWorld;
  readonly #older: OlderDirectory;
  readonly #history: OperationHistory;
  readonly #keys: string[] = [...KEYS];
  #serial = 0;
  #checked = 0;
  #isOver = false;
  readonly ledger: Ledger = new Ledger();

  constructor(world: ClusterWorld, older: OlderDirectory) {
    this.#world = world;
    this.#older = older;
    this.#history = new OperationHistory(() => world.time.nowMs);
    older.onFork = (partition) => {
      world.report(
        `retires the key of partition ${partition}, which continues from an older replica`,
      );
      this.#retire(partition);
    };
  }

  /**
   * Continues with new keys, as the cluster may stop serving any earlier write.
   *
   * @param stored The values that a restore has left on the disks, which must stay in some file.
   */
  restart(stored: ReadonlySet<string> | undefined): void {
    for (const partition of this.#keys.keys()) this.#retire(partition);
    if (stored !== undefined) this.ledger.forgetAllBut(stored);
  }

  async run(process: Process, random: Prng): Promise<void> {
    // A stale replica is most likely to serve right after its start.
    for (const key of this.#keys) this.#read(process, key).catch(this.#rejected);
    await Promise.all(Array.from({ length: CALLERS }, async () => {
      for (;;) {
        await sleep(process, 900 * random());
        if (process.closing || this.#isOver) return;
        await this.#operate(process, random).catch(this.#rejected);
      }
    }));
  }

  /** Overwrites the key of each partition. */
  async writeAll(process: Process): Promise<void> {
    await Promise.all(this.#keys.map((key) => this.#write(process, key)));
  }

  /** Ends the calls, and checks that they were linearizable. */
  async finish(): Promise<string | undefined> {
    this.#isOver = true;
    await Promise.all([...this.#world.living.values()].map(async (process) => {
      if (this.#older.isApart(process)) return;
      for (const key of this.#keys) await this.#read(process, key);
    }));
    const violation = this.#history.violation();
    if (violation === undefined) this.#world.count("checked", this.#checked);
    return violation;
  }

  #retire(partition: number): void {
    const key = this.#keys[partition]!;
    this.#history.retire(key);
    this.ledger.excuse((one) => partitionOf(one) === partition);
    this.#keys[partition] = keyIn(partition, `${key}-`);
  }

  async #operate(process: Process, random: Prng): Promise<void> {
    const [draw, key] = [random(), pick(this.#keys, random)];
    if (this.#older.isOtherCluster) await process.cluster.store(STORE).set(key, "other");
    else if (draw < 0.5) await this.#read(process, key);
    else await this.#write(process, draw < 0.85 ? key : `once-${this.#serial}`);
  }

  async #read(process: Process, key: string): Promise<void> {
    if (this.#older.isOtherCluster) return;
    const invocation = this.#history.invoke("leaseRead", key);
    const value = await process.cluster.store<string>(STORE).get(key);
    if (this.#countAsChecked(process, key)) invocation.ok(value ?? null);
  }

  async #write(process: Process, key: string): Promise<void> {
    const { time } = this.#world;
    const value = `<${++this.#serial}>`;
    const invocation = this.#history.invoke("write", key, value);
    const write = this.ledger.add(key, value, time.nowMs);
    try {
      await process.cluster.store<string>(STORE).set(key, value);
    } catch (error) {
      if ((error as { readonly outcome?: string }).outcome === "not-done") invocation.fail();
      throw error;
    }
    write.acknowledgedMs = time.nowMs;
    if (this.#countAsChecked(process, key)) invocation.ok();
    else write.isExcused = true;
  }

  /** Counts a call that returned. @returns Whether the guarantee covers it. */
  #countAsChecked(process: Process, key: string): boolean {
    this.#world.count("operations");
    if (this.#older.isApart(process) || this.#history.isRetired(key)) return false;
    this.#checked++;
    return true;
  }

  readonly #rejected = (error: Error): void => {
    if (error.name === "ClusterError" || error.name === "StoppedError") return;
    this.#world.fail(`a store call failed: ${error.stack}`);
  };
}
