/** Shared code of the benchmark's parts. */
import { median } from "../../kit/pure/median.ts";
import type { MemberStart } from "../../tests/support/store_member.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import type { Projects } from "../installed.ts";
import { alternate } from "../slices.ts";
import type { Done } from "./load.ts";
import type { functions } from "./member.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";

/** The command-line options. */
export interface Bench {
  readonly command: readonly string[];
  readonly callers: number;
  readonly ms: number;
  /** The projects with the built package, and with each release that `--release` names. */
  projects(): Promise<Projects>;
}

/** Figures by their names, for each row of a table. */
export type Rows = Record<string, Record<string, number>>;

/** Time for JIT compilation and the first write of each partition. */
export const WARM_MS = 8_000;
/** How long a side runs before the next takes its turn. */
export const SLICE_MS = 400;

/** The even number of slices in which a side runs for `--seconds`. */
export function turnsOf({ ms }: Bench): number {
  return 2 * Math.ceil(ms / SLICE_MS / 2);
}

/** Members as processes. */
export class Members implements AsyncDisposable {
  readonly all: Remote<typeof functions>[] = [];
  readonly #command: readonly string[];
  readonly #options: Omit<MemberStart, "port" | "seeds">;
  readonly #ports: number[] = [];
  #seeds: readonly number[] | undefined;

  /** @param options `dir` holds the directories of all, and is removed at the end. */
  constructor(
    { command }: Pick<Bench, "command">,
    options: Omit<MemberStart, "port" | "seeds"> = {},
  ) {
    this.#command = command;
    this.#options = options;
  }

  /** Starts additional members, and waits until they have their shares. */
  async add(count: number): Promise<void> {
    await (await this.prepare(count))();
  }

  /** Only starts their processes. @returns A function that joins them. */
  async prepare(count: number): Promise<() => Promise<void>> {
    const ports = await freePorts(count);
    this.#ports.push(...ports);
    return await this.#spawn(ports);
  }

  /** Calls all members at once. */
  each<T>(call: (member: Remote<typeof functions>) => Promise<T>): Promise<T[]> {
    return Promise.all(this.all.map(call));
  }

  /** Kills all members, and starts them again. */
  async restart(): Promise<void> {
    await Promise.all(this.all.splice(0).map((one) => one.end()));
    await (await this.#spawn(this.#ports))();
  }

  async #spawn(ports: readonly number[]): Promise<() => Promise<void>> {
    const seeds = this.#seeds ??= ports;
    const { dir } = this.#options;
    const program = new URL("./member.ts", import.meta.url);
    const more = ports.map(() => startRemote<typeof functions>(this.#command, program));
    this.all.push(...more);
    await Promise.all(more.map((one) => one.call("cpuMs")));
    return async () => {
      await Promise.all(
        ports.map((port, i) =>
          more[i]!.call("join", {
            ...this.#options,
            port,
            seeds,
            ...(dir && { dir: `${dir}/${port}` }),
          })
        ),
      );
      for (const one of more) await one.call("settled", this.all.length, 600_000);
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((one) => one.end()));
    if (this.#options.dir) await Deno.remove(this.#options.dir, { recursive: true });
  }
}

/** The writes of several processes as one row. */
export async function together(calls: readonly Promise<Done>[]): Promise<Rows[string]> {
  const done = await Promise.all(calls);
  return {
    "a second": done.reduce((sum, { perSecond }) => sum + perSecond, 0),
    "p50, ms": median(done.map(({ p50Ms }) => p50Ms)),
    "p99, ms": Math.max(...done.map(({ p99Ms }) => p99Ms)),
  };
}

/**
 * Warms sides of three processes up, and alternates them with many callers, with eight in each
 * process, and with one in all.
 *
 * @returns Each side's calls a second, by the number of callers.
 */
export async function ratesByCallers<Process>(
  bench: Bench,
  sides: Readonly<Record<string, readonly Process[]>>,
  call: (process: Process, callers: number, ms: number) => Promise<Done>,
): Promise<Rows> {
  const run = (processes: number, callers: number, turns: number) =>
    alternate(
      sides,
      turns,
      (side) => together(side.slice(0, processes).map((one) => call(one, callers, SLICE_MS))),
    );
  await run(3, bench.callers, WARM_MS / SLICE_MS);
  const rates: Rows = {};
  for (const [processes, callers] of [[3, bench.callers], [3, 8], [1, 1]] as const) {
    for (const [name, mean] of Object.entries(await run(processes, callers, turnsOf(bench)))) {
      (rates[`callers: ${processes * callers}`] ??= {})[name] = mean["a second"]!;
    }
  }
  return rates;
}
