// @ts-nocheck: test code
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, Program } from "../../tests/support/program.ts";
import { freePorts } from "../../tests/_free_ports.ts";

/** One copy of an example. */
export interface Copy {
  readonly url: string;
  /** Where the other members reach it. */
  readonly addr: string;
  start(): void;
  kill(): Promise<void>;
}

/** Runs a test on three copies of an example, on this runtime, once each leads its share. */
export async function withCopies(
  file: string,
  more: Readonly<Record<string, string>>,
  test: (copies: readonly Copy[]) => Promise<void>,
): Promise<void> {
  const dir = await mkdtemp(join(tmpdir(), "example-"));
  const ports = await freePorts(6);
  const addrs = ports.slice(3).map((port) => `127.0.0.1:${port}`);
  const programs: Program[] = [];
  const copies = addrs.map((addr, i): Copy => {
    const own = { PORT: `${ports[i]}`, CLUSTER_LISTEN: addr, DIR: join(dir, `${i}`) };
    const env = { ...more, ...own, CLUSTER_SEEDS: addrs.join() };
    return {
      addr,
      url: `http://127.0.0.1:${ports[i]}`,
      start: () => programs[i] = Program.of(new URL(file, import.meta.url), { env }),
      kill: () => programs[i]!.end(),
    };
  });
  try {
    for (const copy of copies) copy.start();
    for (const copy of copies) {
      await eventually("a copy leads its share", async () => {
        await (await fetch(copy.url)).text();
        const metrics = await (await fetch(`http://${copy.addr}/metrics`)).text();
        const shares = metrics.match(/^clusterkit_partitions_leader.*/gm) ?? [];
        if (shares.filter((line) => / 2[12]$/.test(line)).length === 3) return true;
        throw new Error(shares.join());
      });
    }
    await test(copies);
  } catch (cause) {
    throw new Error(`${cause}\n${programs.map(({ output }) => output).join("\n")}`, { cause });
  } finally {
    await Promise.all(programs.map((program) => program.end()));
    await rm(dir, { recursive: true });
  }
}

/** Whether a copy has an object in its memory. */
export async function ownsAny({ addr }: Copy): Promise<boolean> {
  const metrics = await (await fetch(`http://${addr}/metrics`)).text();
  return /^clusterkit_objects_live [1-9]/m.test(metrics);
}
