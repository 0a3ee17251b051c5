/**
 * The story that all examples of this folder have to live through.
 *
 * @module
 */
import { Cluster, type ClusterView } from "../../mod.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess } from "../../tests/_harness_members.ts";

/** One example, as the story uses it. */
export interface Example {
  /** Where a key is written and read. */
  readonly path: string;
  /** What an answer says of the number that was written to its key. Default: the answer is that number. */
  readonly read?: (answer: string) => string;
  /** Nothing is written: the first answer is to stay. */
  readonly isMade?: true;
  /** What its page does not promise: keys whose leader has changed. */
  readonly mayLose?: true;
}

/** All examples; the name is that of the file. */
export const examples: Readonly<Record<string, Example>> = {
  "sync": { path: "orders" },
  "async": { path: "seen", mayLose: true },
  "server-side": { path: "scores" },
  "custom-data": { path: "baskets", read: (answer) => JSON.parse(answer) },
  "kv-store": { path: "kv" },
  "queue": {
    path: "jobs",
    read(answer) {
      const { result, by } = JSON.parse(answer);
      return by.length === 1 ? result : `worked on by ${by}`;
    },
  },
  "cache": { path: "pages", isMade: true, mayLose: true },
};

/** How long one step may take before the story fails. */
const STEP_MS = 40_000;
const silent = () => {};
const logger = { debug: silent, info: silent, warn: silent, error: silent };

/** Some members, then one more, of which one is killed and comes back. */
export class Story {
  /** Steps that went well. */
  passed = 0;
  readonly #name: string;
  readonly #example: Example;
  readonly #commands: readonly (readonly string[])[];
  readonly #note: (line: string) => void;
  readonly #members: MemberProcess[] = [];
  /** What each key is to answer; the index is the key, and what was written to it. */
  readonly #expected: (string | undefined)[] = [];
  /** Partitions that changed since the last look. */
  #changed = new Set<number>();
  #seeds = "";
  #watcher: Cluster | undefined;

  /** @param commands How to run programs; members take turns. */
  constructor(
    name: string,
    commands: readonly (readonly string[])[],
    note: (line: string) => void,
  ) {
    this.#name = name;
    this.#example = examples[name]!;
    this.#commands = commands;
    this.#note = note;
  }

  /** Where the members are. */
  get urls(): readonly string[] {
    return this.#members.map(({ port }) => `http://127.0.0.1:${port}/${this.#example.path}/1`);
  }

  /** Plays it. Rejects when a step takes too long, or keys are missing that must not be. */
  async play(
    { members, keys }: { readonly members: number; readonly keys: number },
  ): Promise<void> {
    const ports = await freePorts(members + 1);
    this.#seeds = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`).join();
    for (let i = 0; i < members; i++) this.#start(i, ports[i]!);
    // Holds nothing: it only sees who does.
    this.#watcher = await Cluster.join({
      listen: "127.0.0.1:0",
      seeds: this.#seeds.split(","),
      weight: 0,
      closeOnSignals: false,
      signal: AbortSignal.timeout(STEP_MS),
      logger,
    });
    this.#watcher.addEventListener(
      "partitionChange",
      ({ detail }) => this.#changed.add(detail.after.id),
    );
    await this.#until("the members to share the partitions", (view) => this.#isShared(view));
    this.#note(`${members} members share ${this.#watcher.partitions.length} partitions`);
    await this.#write(keys);
    await this.#look(`${keys} keys were written`, this.#watcher.partitions);

    await this.#step("another one joined while keys were written", async () => {
      this.#start(members, ports[members]!);
      let hasShare = false;
      const write = async () => {
        while (!hasShare) await this.#write(4);
      };
      await Promise.all([
        this.#until("the new one to have its share", (view) => this.#isShared(view))
          .finally(() => hasShare = true),
        write(),
      ]);
    });
    const killed = this.#members[1]!;
    await this.#step("one was killed while 100 keys were written", async () => {
      await Promise.all([this.#write(100), killed.end("SIGKILL")]);
      await this.#until(
        "others to lead its keys",
        ({ partitions }) => partitions.every(({ leader }) => leader?.live),
      );
    });
    await this.#step("it is back", async () => {
      this.#start(1, killed.port);
      await this.#until("it to have its share", (view) => this.#isShared(view));
    });
  }

  /** Ends every process, whatever happened. */
  async close(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.end("SIGKILL")));
    await this.#watcher?.close({ signal: AbortSignal.timeout(1_000) }).catch(silent);
  }

  #start(i: number, port: number): void {
    const program = new URL(`./${this.#name}.ts`, import.meta.url);
    const command = this.#commands[i % this.#commands.length]!;
    this.#members[i] = new MemberProcess(port, [this.#seeds], command, program);
  }

  /** Whether all that run live, and nothing is on its way. */
  #isShared({ members, partitions }: ClusterView): boolean {
    const holders = members.filter(({ live, self }) => live && !self);
    return holders.length === this.#members.length &&
      partitions.every(({ leader, replicas, adding }) =>
        leader?.live && replicas.length === 3 && adding === undefined
      ) &&
      holders.every((one) => partitions.some(({ leader }) => leader === one));
  }

  async #until(what: string, holds: (view: ClusterView) => boolean): Promise<void> {
    const signal = AbortSignal.timeout(STEP_MS);
    try {
      for await (const view of this.#watcher!.watch({ signal })) if (holds(view)) return;
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    const errors = this.#members.map(({ err }) => err).join("").slice(-2_000);
    throw new Error(`${this.#name}: waited ${STEP_MS / 1_000} s for ${what} ${errors}`);
  }

  async #step(what: string, act: () => Promise<void>): Promise<void> {
    const before = this.#watcher!.partitions;
    await act();
    await this.#look(what, before);
  }

  /** Tells what has moved, and reads every key. */
  async #look(what: string, before: ClusterView["partitions"]): Promise<void> {
    const { partitions } = this.#watcher!;
    const led = partitions.filter(({ leader }, i) => leader?.name !== before[i]!.leader?.name);
    const copies = partitions.flatMap(({ replicas }, i) =>
      replicas.filter(({ name }) => !before[i]!.replicas.some((one) => one.name === name))
    );
    const changed = this.#changed;
    this.#changed = new Set();
    const missing = await this.#missing();
    this.#note(
      `${what}: ${led.length} of ${partitions.length} leaders and ${copies.length} copies moved, ` +
        `${missing.length} of ${this.#expected.length} keys ` +
        (this.#example.isMade ? "were made anew" : "are missing"),
    );
    const wrong = missing.filter((i) => {
      const partition = this.#watcher!.partition(String(i));
      const hasMoved = changed.has(partition) || this.#changed.has(partition);
      return !(this.#example.mayLose && hasMoved);
    });
    if (wrong.length > 0) throw new Error(`${this.#name} lost keys: ${wrong.slice(0, 10).join()}`);
    this.passed++;
  }

  async #write(count: number): Promise<void> {
    const from = this.#expected.length;
    this.#expected.length += count;
    const { isMade } = this.#example;
    await each(count, async (at) => {
      const i = from + at;
      const { status, text } = await this.#ask(i, isMade ? {} : { method: "PUT", body: String(i) });
      if (status >= 300) throw new Error(`${this.#name} answered a write with ${status}`);
      this.#expected[i] = isMade ? text : String(i);
    });
  }

  /** Keys that do not answer what they did before. */
  async #missing(): Promise<readonly number[]> {
    const missing: number[] = [];
    const { read = String } = this.#example;
    await each(this.#expected.length, async (i) => {
      const { status, text } = await this.#ask(i, {});
      const found = status === 200 ? read(text) : undefined;
      if (found === this.#expected[i]) return;
      missing.push(i);
      this.#expected[i] = found;
    });
    return missing;
  }

  /** Asks one member after the other, until one knows. */
  async #ask(i: number, request: RequestInit): Promise<{ status: number; text: string }> {
    const until = performance.now() + STEP_MS;
    let problem: unknown;
    for (let attempt = i; performance.now() < until; attempt++) {
      const running = this.#members.filter((member) => member.running);
      const { port } = running[attempt % running.length]!;
      try {
        const url = `http://127.0.0.1:${port}/${this.#example.path}/${i}`;
        const signal = AbortSignal.timeout(STEP_MS);
        const response = await fetch(url, { ...request, signal });
        const text = await response.text();
        const isLater = response.status === 202 && request.method === undefined;
        if (response.status < 500 && !isLater) return { status: response.status, text };
        problem = text;
      } catch (error) {
        problem = error; // it was killed just now
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    throw new Error(`${this.#name}: nobody answered for key ${i}`, { cause: problem });
  }
}

/** Does something for 0, 1, … `count - 1`, 32 at a time. */
async function each(count: number, act: (i: number) => Promise<void>): Promise<void> {
  let next = 0;
  const work = async () => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: 32 }, work));
}
