import { partitioner } from "../../partition/mod.ts";
import type { State } from "../../cluster/core/state.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import {
  checkLinearizable,
  describeViolation,
  operationsOf,
  Recorder,
} from "../linearizability/mod.ts";
import { PARTITIONS, type Process } from "./process.ts";

const KEYS = ["a", "b", "c", "d", "e", "f"];
const partitionOf = partitioner(PARTITIONS, "xxh64");

/** Clients of a store, one on each process, and what they were told. */
export class Clients {
  readonly #recorder = new Recorder();
  readonly #nowMs: () => number;
  /** Partitions that went on without a whole copy: nothing is promised for them. */
  readonly #lost = new Set<number>();
  /** More than one: a majority was lost, and with it what only those had. */
  readonly #clusters = new Set<string>();
  readonly #written: (process: Process) => void;
  #isOver = false;
  #texts = 0;
  #answers = 0;

  /** @param nowMs Virtual time. @param written Told of each write that was answered. */
  constructor(nowMs: () => number, written: (process: Process) => void = () => {}) {
    this.#nowMs = nowMs;
    this.#written = written;
  }

  /** Whether something happened after which some keys are promised nothing. */
  get excusesAny(): boolean {
    return this.#clusters.size > 1 || this.#lost.size > 0;
  }

  /** How many operations were answered. */
  get answers(): number {
    return this.#answers;
  }

  /** Somebody was told of a state. */
  committed({ cluster, partitions }: State): void {
    if (cluster !== "") this.#clusters.add(cluster);
    partitions.forEach(({ lost }, partition) => {
      if (lost !== undefined) this.#lost.add(partition);
    });
  }

  /** Writes and reads as long as the process lives. */
  async run(process: Process, random: Prng): Promise<void> {
    const client = `${process.name} ${this.#nowMs()}`;
    const wait = (ms: number) =>
      new Promise<void>((resolve) => void process.sim.clock.setTimer(ms, resolve));
    while (!process.closing && !this.#isOver) {
      await wait(random() ** 2 * 600);
      const key = KEYS[Math.floor(random() ** 2 * KEYS.length)]!; // some are fought over, some rest
      if (!process.closing) await this.#operate(process, { client, key, draw: random() });
    }
  }

  /** Reads everything once more. */
  async readAll(process: Process): Promise<void> {
    const client = `last ${process.name}`;
    this.#isOver = true;
    for (const key of KEYS) await this.#operate(process, { client, key, draw: 0 });
  }

  async #operate(
    process: Process,
    { client, key, draw }: { readonly client: string; readonly key: string; readonly draw: number },
  ): Promise<void> {
    const store = process.cluster.store<string>("texts");
    const text = draw >= 0.3 && draw < 0.35 ? null : `${++this.#texts} `;
    const kind = draw < 0.3 ? "leaseRead" : draw < 0.55 ? "write" : "append";
    const recording = this.#recorder.invoke(
      client,
      kind,
      key,
      kind === "leaseRead" ? null : text,
      this.#nowMs(),
    );
    try {
      const result = kind === "leaseRead"
        ? await store.get(key) ?? null
        : kind === "write"
        ? await (text === null ? store.delete(key) : store.set(key, text))
        : await store.update(key, (old = "") => old + text);
      recording.ok(this.#nowMs(), result as string | null);
      this.#answers++;
      if (kind !== "leaseRead") this.#written(process);
    } catch (error) {
      if (client.startsWith("last ")) throw error;
      const { outcome } = error as { readonly outcome?: string };
      if (outcome === "not-done") recording.fail(this.#nowMs());
      else recording.unknown(this.#nowMs());
    }
  }

  /** What cannot be explained, if anything. */
  violation(): string | undefined {
    if (this.#clusters.size > 1) return undefined;
    const operations = operationsOf(this.#recorder.events)
      .filter(({ key }) => !this.#lost.has(partitionOf(key)));
    const { violations } = checkLinearizable(operations, { maxSteps: 2_000_000 });
    return violations[0] && describeViolation(violations[0]);
  }
}
