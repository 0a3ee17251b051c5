import type { ClusterClient } from "../../../cluster/client/client.ts";
import { nameOf, type State } from "../../../cluster/coordination/core/state.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { storeNamespace } from "../../../cluster/store/core/keys.ts";
import { UNCHANGED, withTtl } from "../../../cluster/store/update_results.ts";
import type { SimClient } from "../clients/client.ts";
import { Losses } from "../losses.ts";
import { keyIn, partitionOf, type Process, runtimeOf, sleep, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { type Invocation, OperationHistory } from "./history.ts";

/** An `update` with an `id`: one operation, however many members send it. */
interface IdempotentUpdate {
  readonly key: string;
  readonly text: string;
  readonly invocation: Invocation;
  response?: string | undefined;
}

/** A member or a client. */
type Caller = Process | { readonly cluster: ClusterClient };

const STORE = "texts";

const storeOn = ({ cluster }: Caller) => cluster.store<string>(STORE);

/** A store client on each process. Together they use every call and option, and check its guarantee. */
export class StoreCallers implements Workload {
  readonly #world: ClusterWorld;
  readonly #history: OperationHistory;
  readonly #losses: Losses;
  readonly #written: (process: Process) => void;
  readonly #updates: IdempotentUpdate[] = [];
  /** The keys of a lost partition are replaced by unused ones. */
  #keys: readonly string[] = ["a", "b", "c", "d", "e", "f"];
  #mayPause = true;
  #isOver = false;
  #texts = 0;
  #checked = 0;

  /** @param written Called after each acknowledged write. */
  constructor(world: ClusterWorld, written: (process: Process) => void = () => {}) {
    this.#world = world;
    this.#history = new OperationHistory(() => world.time.nowMs);
    this.#losses = new Losses(world.living);
    this.#written = written;
  }

  committed(state: State): void {
    for (const partition of this.#losses.committed(state)) {
      this.#keys = this.#keys.map((key) => {
        if (partitionOf(key) !== partition) return key;
        this.#world.report(`retires ${key}: partition ${partition} was lost`);
        this.#history.retire(key);
        return keyIn(partition, `${key}-`);
      });
    }
  }

  async run(process: Process, random: Prng): Promise<void> {
    process.cluster.addEventListener("partitionChange", ({ detail: { after } }) => {
      if (after.adding?.self && random() < 0.3) void this.#readDuringTransfer(process, after.id);
    });
    for (;;) {
      await sleep(process, random() ** 2 * 500);
      if (process.closing || this.#isOver) return;
      await this.#operate(process, this.#drawKey(random), random).catch(this.#rejected);
    }
  }

  /** Adds a client's calls to the history. All its reads are linearizable. */
  runOn(client: SimClient): void {
    const { random } = client;
    const operate = async (caller: Caller, key: string) => {
      const [draw, text] = [random(), `<${++this.#texts}>`];
      if (draw >= 0.4) return await this.#change(caller, key, text, draw, random);
      if (draw < 0.1) return await this.#getBehindWrite(caller, key, text);
      const invocation = this.#history.invoke("leaseRead", key);
      invocation.ok(await storeOn(caller).get(key, draw < 0.2 ? { from: "leader" } : {}) ?? null);
      this.#count(key);
    };
    client.run(async (cluster) => {
      for (; !this.#isOver; await sleep(client, random() ** 2 * 500)) {
        await operate({ cluster }, this.#drawKey(random)).catch(this.#rejected);
      }
    });
  }

  endFaults(): void {
    this.#mayPause = false;
  }

  async finish(): Promise<string | undefined> {
    this.#isOver = true;
    await Promise.all([...this.#world.living.values()].map(async (process) => {
      for (const key of this.#keys) await this.#get(process, key);
    }));
    const violation = this.#history.violation();
    if (violation === undefined) this.#world.count("checked", this.#checked);
    return violation;
  }

  /** Some keys are contended. */
  #drawKey(random: Prng): string {
    return this.#keys[Math.floor(random() ** 2 * this.#keys.length)]!;
  }

  #operate(process: Process, key: string, random: Prng): Promise<void> {
    const draw = random();
    const text = `<${++this.#texts}>`;
    if (draw < 0.02) return this.#getAfterPause(process, key);
    // The checks of the other reads take a result to arrive at once, which a thread may delay.
    if (hasThread(process) && draw < 0.35) return this.#get(process, key);
    if (draw < 0.07) return this.#getBehindWrite(process, key, text);
    if (draw < 0.10) return this.#get(process, key, "leader");
    if (draw < 0.22) return this.#get(process, key);
    if (draw < 0.29) return this.#get(process, key, "nearest");
    if (draw < 0.31) return this.#entries(process);
    if (draw < 0.35) return this.#ledEntries(process, random() < 0.5 ? 0 : 600 * random());
    if (draw < 0.40) return this.#setOnLeader(process, key, text);
    return this.#change(process, key, text, draw, random);
  }

  /** @param draw It selects the kind of write, and is from 0.4 to 1. */
  #change(process: Caller, key: string, text: string, draw: number, random: Prng): Promise<void> {
    if (draw < 0.60) return this.#write(process, "write", key, draw < 0.44 ? null : text);
    if (draw < 0.78) return this.#write(process, "append", key, text);
    // A finite TTL would make members report the skewed clocks that these scenarios never correct.
    if (draw < 0.82) return this.#write(process, "append", key, text, Infinity);
    if (draw < 0.85) return this.#decline(process, key);
    const earlier = this.#updates.at(-1 - Math.floor(random() ** 2 * this.#updates.length));
    if (draw < 0.93 && earlier !== undefined && !this.#history.isRetired(earlier.key)) {
      return this.#updateOnce(process, earlier);
    }
    this.#updates.push({ key, text, invocation: this.#history.invoke("append", key, text) });
    return this.#updateOnce(process, this.#updates.at(-1)!);
  }

  /**
   * Only an in-sync replica may give a stale response. A read that waits for its member's writes,
   * or crosses to its engine's thread, is served later, when the replica may have become one.
   */
  async #get(process: Process, key: string, from?: "leader" | "nearest"): Promise<void> {
    const mayLag = from === "nearest" && isInSync(process, key);
    const invocation = this.#history.invoke(mayLag ? "staleRead" : "leaseRead", key);
    const isQueued = from === "nearest" && !mayLag &&
      (hasThread(process) || hasPendingWrites(process, key));
    const queued = isQueued ? this.#history.invoke("staleRead", key) : invocation;
    const value = await storeOn(process).get(key, from && { from }) ?? null;
    (isInSync(process, key) ? queued : invocation).ok(value); // the checker ignores unsettled reads
    this.#count(key);
  }

  /** Call order lets the checker treat the read as invoked after the unawaited write has returned. */
  async #getBehindWrite(process: Caller, key: string, text: string): Promise<void> {
    const written = this.#write(process, "write", key, text);
    const [invocation, value] = await Promise.all([
      written.then(() => this.#history.invoke("leaseRead", key)),
      storeOn(process).get(key),
    ]);
    invocation.ok(value ?? null);
    this.#count(key);
  }

  async #write(
    process: Caller,
    kind: "write" | "append",
    key: string,
    text: string | null,
    ttlMs?: number,
  ): Promise<void> {
    const store = storeOn(process);
    const append = (old = "") => ttlMs === undefined ? old + text : withTtl(old + text, ttlMs);
    const invocation = this.#history.invoke(kind, key, text);
    try {
      if (kind === "append") invocation.ok(await store.update(key, append));
      else invocation.ok(void await (text === null ? store.delete(key) : store.set(key, text)));
    } catch (error) {
      if ((error as { readonly outcome?: string }).outcome === "not-done") invocation.fail();
      throw error;
    }
    this.#count(key);
    if ("sim" in process) this.#written(process);
  }

  /** An update that declines is a linearizable read. */
  async #decline(process: Caller, key: string): Promise<void> {
    const invocation = this.#history.invoke("leaseRead", key);
    invocation.ok(await storeOn(process).update(key, () => UNCHANGED) ?? null);
    this.#count(key);
  }

  /**
   * Writes with leader-only acknowledgement. The write is certain only after the same leader
   * commits a later one.
   */
  async #setOnLeader(process: Process, key: string, text: string): Promise<void> {
    const token = this.#losses.token(partitionOf(key));
    const invocation = this.#history.invoke("write", key, text);
    await storeOn(process).set(key, text, { confirm: "leader" });
    this.#count(key);
    await process.cluster.store("barriers").set(key, text);
    if (token !== undefined && token === this.#losses.token(partitionOf(key))) invocation.ok();
  }

  async #updateOnce(process: Caller, update: IdempotentUpdate): Promise<void> {
    const { key, text, invocation } = update;
    const response = await storeOn(process).update(key, (old = "") => old + text, { id: text });
    if (update.response === undefined) invocation.ok(update.response = response);
    else if (response !== update.response && !this.#history.isRetired(key)) {
      this.#world.fail(`the update with id ${text} returned ${update.response}, then ${response}`);
    }
    this.#count(key);
    if ("sim" in process) this.#written(process);
  }

  /** Checks that `entries()` yields exactly the entries of the member's in-sync replicas. */
  async #entries(process: Process): Promise<void> {
    const held = this.#keys.filter((key) => isInSync(process, key));
    const reads = held.map((key) => this.#history.invoke("staleRead", key));
    const found = new Map<string, string>();
    // An entry is read some microtasks before it arrives, and a state may be applied in between.
    let heldBefore = held;
    for await (const [key, value] of process.cluster.store<string>(STORE).entries()) {
      if (found.has(key)) this.#world.fail(`entries() yields ${key} twice on ${process.name}`);
      if (!isInSync(process, key) && !heldBefore.includes(key)) {
        this.#world.fail(`entries() yields ${key} on ${process.name}, which is no in-sync replica`);
      }
      found.set(key, value);
      heldBefore = this.#keys.filter((key) => isInSync(process, key));
    }
    held.forEach((key, at) => reads[at]!.ok(found.get(key) ?? null));
    this.#count(...held);
  }

  /**
   * Checks that `entries({ led })` yields all current values, each while the member leads its key.
   */
  async #ledEntries(process: Process, workMs: number): Promise<void> {
    const { time } = this.#world;
    const startMs = time.nowMs;
    const led = this.#keys.filter((key) => process.cluster.isLeader(key));
    const reads = new Map(this.#keys.map((key) => [key, this.#history.invoke("leaseRead", key)]));
    const leads = (key: string) =>
      runtimeOf(process)?.leaderships.epochOf(partitionOf(key)) !== undefined;
    let ledBefore = led; // as above: a state may be applied while an entry is on its way
    for await (const [key, value] of process.cluster.store<string>(STORE).entries({ led: true })) {
      if (!leads(key) && !ledBefore.includes(key)) {
        this.#world.fail(
          `entries({ led }) yields ${key} on ${process.name}, which is not its leader`,
        );
      }
      reads.get(key)?.ok(value);
      reads.delete(key);
      if (workMs > 0) await sleep(process, workMs);
      ledBefore = this.#keys.filter(leads);
    }
    // An announced exit ends leaderships within an instant.
    if (time.nowMs === startMs) { for (const key of led.filter(leads)) reads.get(key)?.ok(null); }
    this.#count(...led);
  }

  /** Once per run, pauses a leader beyond its lease and reads before any of its timers fires. */
  #getAfterPause(process: Process, key: string): Promise<void> {
    if (!this.#mayPause || !process.cluster.isLeader(key)) return this.#get(process, key);
    this.#mayPause = false;
    this.#world.report(`pauses ${process.name}, which reads ${key} as soon as it wakes`);
    this.#world.pause(process, 3 * TIMES.leaseMs, false);
    return new Promise((resolve) => process.sim.run(() => resolve(this.#get(process, key))));
  }

  /** A snapshot transfer takes a few round trips, which random reads rarely hit. */
  async #readDuringTransfer(process: Process, partition: number): Promise<void> {
    for (let reads = 0; reads < 3; reads++) {
      await sleep(process, 1.5 * this.#world.network.latencyMs());
      const key = this.#keys.find((key) => partitionOf(key) === partition);
      if (key === undefined || process.closing || this.#isOver) return;
      this.#get(process, key, "nearest").catch(this.#rejected);
    }
  }

  /** Counts a call that returned. */
  #count(...keys: readonly string[]): void {
    this.#world.count("operations");
    if (!keys.some((key) => this.#history.isRetired(key))) this.#checked++;
  }

  readonly #rejected = (error: Error): void => {
    if (error.name === "ClusterError" || error.name === "StoppedError") return;
    this.#world.fail(`a store call failed: ${error.stack}`);
  };
}

/** Whether the member's own table lists it as an in-sync replica for the key. */
function isInSync(process: Process, key: string): boolean {
  const record = runtimeOf(process)?.state.partitions[partitionOf(key)];
  return record?.inSync.some(({ member }) => nameOf(member) === process.name) === true;
}

function hasThread(process: Process): boolean {
  return runtimeOf(process)?.application !== undefined;
}

function hasPendingWrites(process: Process, key: string): boolean {
  const storedKey = storeNamespace(STORE) + key;
  return runtimeOf(process)?.requests.order.hasWrites(partitionOf(key), storedKey) === true;
}
