// @ts-nocheck: test code
/** Measurements of whole clusters. */
import { assert } from "@std/assert";
import { FaultWorld, type Process } from "./_harness_world.ts";

/** A cluster to measure. */
export interface ScaleOptions {
  readonly nodes: number;
  readonly seed: number;
  readonly maxPacketBytes?: number;
}

const INTERVAL_MS = 500;

function world({ seed, maxPacketBytes = 1400 }: ScaleOptions): FaultWorld {
  return new FaultWorld({ seed, settings: { maxPacketBytes }, checks: false });
}

/**
 * Maximum interval between the writes of {@link spreadRounds}. Concurrent writes spread
 * independently.
 */
const WRITE_GAP_MS = 500;

/**
 * Measures the rounds until a write reaches all nodes, for `writes` writes at random nodes and
 * times.
 */
export function spreadRounds(
  options: ScaleOptions & { readonly writes: number },
): { readonly mean: number; readonly max: number } {
  const w = world(options);
  const { processes } = met(w, options);
  quiesce(w, processes, options);
  let sum = 0;
  let max = 0;
  let begun = 0;
  let nextAt = w.now;
  const spreading = new Set<
    { owner: string; version: number; at: number; lagging: Set<Process> }
  >();
  while (begun < options.writes || spreading.size > 0) {
    if (begun < options.writes && w.now >= nextAt) {
      const owner = processes[w.below(processes.length)]!;
      const { version } = owner.core.upsertLocal("key", `${begun++}`, w.now);
      spreading.add({ owner: owner.id, version, at: w.now, lagging: new Set(processes) });
      nextAt = w.now + w.random() * WRITE_GAP_MS;
    }
    for (const write of spreading) {
      for (const proc of write.lagging) {
        if (proc.core.node(write.owner)!.version >= write.version) write.lagging.delete(proc);
      }
      if (write.lagging.size > 0) continue;
      spreading.delete(write);
      const rounds = (w.now - write.at) / INTERVAL_MS;
      sum += rounds;
      max = Math.max(max, rounds);
    }
    assert([...spreading].every(({ at }) => w.now - at < 60_000), "a write did not spread");
    w.run(25);
  }
  return { mean: sum / options.writes, max };
}

/**
 * Starts all nodes together, joined through the first. Measures the time to full membership, and
 * the false down events until `listenMs` after that.
 */
export function meeting(
  options: ScaleOptions & { readonly idBytes: number; readonly listenMs: number },
): { readonly metMs: number; readonly downs: number } {
  const w = world(options);
  const { metMs, processes } = met(w, options);
  w.run(options.listenMs);
  return { metMs, downs: downsOf(processes) };
}

function met(
  w: FaultWorld,
  { nodes, idBytes = 0 }: { readonly nodes: number; readonly idBytes?: number },
): { readonly metMs: number; readonly processes: readonly Process[] } {
  const processes = Array.from({ length: nodes }, (_, i) => w.add(`n${i}`.padEnd(idBytes, "-")));
  for (const proc of processes.slice(1)) w.join(proc, [processes[0]!]);
  const metMs = w.until(
    () => processes.every(({ core }) => core.peers.length === nodes),
    120_000,
    250,
  );
  return { metMs, processes };
}

/**
 * Waits for earlier writes to spread, which takes longer with paged digests. A digest that leaves a
 * quarter of the packet free is never paged.
 */
function quiesce(
  w: FaultWorld,
  processes: readonly Process[],
  { maxPacketBytes = 1400 }: ScaleOptions,
): void {
  const { digestBytes } = processes[0]!.core.scuttlebuttStats;
  w.run(digestBytes > 0.75 * maxPacketBytes ? 10_000 : 3000);
}

/** Counts down events. */
function downsOf(processes: readonly Process[]): number {
  let downs = 0;
  for (const { events } of processes) for (const { type } of events) if (type === "down") downs++;
  return downs;
}

/**
 * Measures the time until all survivors detect each crash. `agesMs` lists the crash times since
 * startup in ascending order; the detectors' windows are full after about 80 s.
 */
export function crashMs(
  { agesMs, ...options }: ScaleOptions & { readonly agesMs: readonly number[] },
): readonly number[] {
  const w = world({ maxPacketBytes: 16_384, ...options });
  const processes = w.form(options.nodes);
  assert(w.now <= agesMs[0]!, `the cluster took ${w.now} ms to form`);
  const tookMs: number[] = [];
  const unknown = new Map<number, Set<Process>>();
  for (let crashed = 0; crashed < agesMs.length || unknown.size > 0; w.run(25)) {
    while (w.now >= agesMs[crashed]!) {
      w.crash(processes[crashed + 1]!);
      unknown.set(crashed++, new Set(processes));
    }
    for (const [i, lagging] of unknown) {
      const { id } = processes[i + 1]!;
      for (const proc of lagging) {
        if (!proc.up || proc.core.node(id)!.down) lagging.delete(proc);
      }
      tookMs[i] = w.now - agesMs[i]!;
      assert(tookMs[i]! < 60_000, `${id} is not down everywhere, seed ${options.seed}`);
      if (lagging.size === 0) unknown.delete(i);
    }
  }
  return tookMs;
}

/** Counts down events while nodes pause one after another, with packet loss rate `loss`. */
export function downsByPauses(
  { nodes, seed, pauseMs, pauses, loss }: ScaleOptions & {
    readonly pauseMs: number;
    readonly pauses: number;
    readonly loss: number;
  },
): number {
  const w = world({ nodes, seed });
  const processes = w.form(nodes);
  w.loss = loss;
  for (let i = 0; i < pauses; i++) {
    w.run(30_000);
    w.stall(processes[i % nodes]!, pauseMs);
  }
  w.run(30_000);
  return downsOf(processes);
}

/** Measures the state retained after `ids` nodes have each joined, written, and crashed or left. */
export function churn(
  options: ScaleOptions & { readonly ids: number },
): {
  readonly digestBytes: number;
  readonly records: number;
  readonly graves: number;
  readonly max: number;
} {
  const w = new FaultWorld({
    seed: options.seed,
    settings: { downExpiryMs: 160_000, leftExpiryMs: 20_000, maxPacketBytes: 16_384 },
    checks: false,
  });
  const processes = w.form(options.nodes);
  let max = 0;
  for (let i = 0; i < options.ids; i++) {
    const guest = w.add(`guest${i}`);
    w.join(guest, [processes[i % processes.length]!]);
    w.write(guest, "key", "value");
    w.run(1000);
    if (w.random() < 0.9) w.leave(guest);
    w.run(500);
    w.crash(guest);
    // Its memory is not part of the measurement.
    w.processes.pop();
    max = Math.max(max, processes[0]!.core.scuttlebuttStats.digestBytes);
  }
  w.run(300_000);
  const stats = processes.map(({ core }) => core.scuttlebuttStats);
  return {
    digestBytes: Math.max(...stats.map(({ digestBytes }) => digestBytes)),
    records: Math.max(...processes.map(({ core }) => core.nodes().length)),
    graves: Math.max(...stats.map(({ graves }) => graves)),
    max,
  };
}
