// @ts-nocheck: test code
import { Tables } from "../../../../sim/cluster/database/tables.ts";
import { keyHash } from "../../table/hash.ts";
import type { RequestId, Write } from "../change.ts";
import { Replica } from "../replica/replica.ts";
import { Usage } from "../memory/usage.ts";
import { DatabaseReplica, type SizedWrite } from "./database_replica.ts";
import { Load } from "./load.ts";
import { PersistencePolicy } from "./policy.ts";

const ORIGIN = 7;

/** One partition's log and database, whose transactions the test runs. The store `cache` is not persisted. */
export class TestPartition {
  readonly tables: Tables = new Tables();
  readonly replica: Replica;
  core!: DatabaseReplica;
  /** The followers have the log up to here. */
  replicatedIndex: number = Infinity;
  timeMs: number = 0;
  wakeUps: number = 0;
  readonly #usage = new Usage();
  #policy = new PersistencePolicy(1, ["cache\0"]);
  #epoch = 0;
  #revision = 0;

  constructor(isPersisted: boolean = true) {
    this.#usage.persistence = this.#policy;
    this.replica = new Replica(true, this.#usage, keyHash(""));
    this.elect(isPersisted);
  }

  elect(isPersisted: boolean = true): void {
    this.core = new DatabaseReplica({
      partition: 0,
      epoch: ++this.#epoch,
      replica: this.replica,
      origin: ORIGIN,
      policy: this.#policy,
      isPersisted,
      onDue: () => this.wakeUps++,
    });
  }

  exclude(...namespaces: string[]): void {
    this.#policy = new PersistencePolicy(this.#policy.version + 1, namespaces);
    this.core.policy = this.#usage.persistence = this.#policy;
  }

  /** Returns whether it committed at once. */
  append(writes: Write[], request?: RequestId, result: string | null = null): boolean {
    const position = this.replica.log.lastIndex + 1;
    this.replica.put({
      position,
      epoch: this.#epoch,
      timeMs: this.timeMs,
      writes,
      request,
      result,
    });
    return this.commit();
  }

  /** Returns whether the whole log is committed. */
  commit(): boolean {
    const { log } = this.replica;
    this.replica.commit(this.core.limit(Math.min(this.replicatedIndex, log.lastIndex)));
    return log.commitIndex === log.lastIndex;
  }

  fence(): void {
    this.core.invalidate();
    this.core.fenced(
      this.tables.fence([{ partition: 0, epoch: this.#epoch, revision: ++this.#revision }])[0]!,
    );
    this.commit();
  }

  /** Runs the next transaction, if there is one. */
  write({ maxBytes = 300, mayCopy = true, isResponseLost = false } = {}): SizedWrite | undefined {
    const { core, replica: { log } } = this;
    if (core.status === "unfenced") this.fence();
    const write = core.nextWrite(Math.min(this.replicatedIndex, log.lastIndex), maxBytes, mayCopy);
    if (write === undefined) return undefined;
    if (this.tables.write([write], ++this.#revision).length === 0 || isResponseLost) {
      core.invalidate();
    } else core.written(this.#revision);
    this.commit();
    return write;
  }

  /** Returns the number of transactions. */
  drain(): number {
    for (let count = 0; count < 1_000; count++) if (this.write() === undefined) return count;
    throw new Error("the writes do not end");
  }

  /** What a successor would load now, and the database after that. */
  load({ wallMs = 0, origin = ORIGIN } = {}): { replica: Replica; tables: Tables } {
    const tables = Object.assign(new Tables(), { contents: this.tables.contents });
    const replica = new Replica(false, new Usage(), keyHash(""));
    let revision = 1;
    const [head] = tables.fence([{ partition: 0, epoch: 1_000, revision }]);
    const load = new Load(replica, head!, tables.headerOf(0), origin);
    for (let cursor: string | undefined = ""; cursor !== undefined;) {
      const page: ReturnType<Tables["read"]> = tables.read(load.source, cursor)!;
      const skipped = load.add(page.rows, this.#policy, wallMs);
      if (skipped && tables.write([skipped], ++revision).length > 0) load.written(revision);
      cursor = page.cursor;
    }
    tables.write([load.seal(this.#policy, wallMs)], ++revision);
    load.complete();
    return { replica, tables };
  }
}
