/**
 * The schedules that random faults seldom produce, on a healthy cluster. Each returns a violation.
 *
 * @module
 */
import type { RateLimitStore } from "../../../adapters/rate-limit.ts";
import type { Process } from "../process.ts";
import type { ClusterWorld } from "../world.ts";

export const WINDOW_MS = 3_000;
export const LIMIT = 60;
export const EXCESS = 30;
/** The limiters' `timeoutMs`, in the seeds that have one. */
export const TIMEOUT_MS = 200;

const MAX_DRILLS_MS = 50_000;

/** The limiters of a world. */
export interface Limiters {
  readonly world: ClusterWorld;
  readonly stores: ReadonlyMap<Process, RateLimitStore>;
  /** Resolves to the count, or to `undefined` if the request failed or its member crashed. */
  request(process: Process, key: string): Promise<number | undefined>;
  sleep(ms: number): Promise<void>;
}

/** One client, and the members that it asks. */
interface Drill {
  readonly world: ClusterWorld;
  readonly leader: Process;
  readonly others: readonly [Process, ...Process[]];
  readonly halfShare: number;
  /** The results so far. */
  readonly counts: readonly (number | undefined)[];
  send(process: Process, requests: number): Promise<unknown>;
  sleep(ms: number): Promise<void>;
  /** The leader's count; `NaN` if there is none. */
  stored(): Promise<number>;
  /** Resolves to whether it succeeded. */
  reset(): Promise<boolean>;
}

type Violation = Promise<string | undefined>;

async function lateBatch(drill: Drill, knowsWindow: boolean = true): Violation {
  const { world, leader, others: [member], halfShare, counts, send, sleep } = drill;
  void send(knowsWindow ? member : leader, 1);
  await sleep(0.85 * WINDOW_MS);
  world.cut(member.addr, leader.addr);
  void send(member, halfShare);
  await sleep(0.1 * WINDOW_MS);
  const unfinished = 1 + halfShare - counts.filter(Boolean).length;
  await sleep(0.1 * WINDOW_MS);
  void send(leader, 1);
  await sleep(50);
  world.heal();
  await sleep(1_500);
  if (await drill.stored() > 1 + unfinished) return "counted too high: a late batch";
}

function lateProposal(drill: Drill): Violation {
  return lateBatch(drill, false);
}

async function timedOutBatch(drill: Drill): Violation {
  const { world, leader, others: [member], halfShare, send, sleep } = drill;
  await send(member, 1);
  await sleep(300);
  world.pause(leader, 2 * TIMEOUT_MS, false);
  await send(member, halfShare);
  await sleep(2_000);
  if (await drill.stored() > 1 + halfShare) return "counted too high: a batch that timed out";
}

/** The client uses its limit at the leader, which then stalls while the others have stale counts. */
async function staleMembers({ world, leader, others, counts, send, sleep }: Drill): Violation {
  const endMs = world.time.nowMs + 0.8 * WINDOW_MS;
  await Promise.all(others.map((member) => send(member, 1)));
  await sleep(300);
  await send(leader, 2 * LIMIT);
  world.pause(leader, 4 * TIMEOUT_MS, false);
  for (let step = 0; step < 8; step++) {
    for (const member of others) void send(member, EXCESS / 2);
    await sleep(TIMEOUT_MS / 2);
  }
  const { length } = counts.filter((count) => count! <= LIMIT);
  if (length > LIMIT + EXCESS && world.time.nowMs < endMs) {
    return `too many passed: ${length} requests at members with stale counts`;
  }
}

async function resetElsewhere({ others: [member], counts, send, sleep, reset }: Drill): Violation {
  await send(member, 2 * LIMIT);
  await sleep(200);
  if (counts.includes(undefined) || !await reset()) return;
  await sleep(2_050);
  await send(member, 1);
  if (counts.at(-1)! > LIMIT) return "a reset was not noticed";
}

async function closing({ world, others: [member], counts, send, sleep, stored }: Drill): Violation {
  await send(member, 1);
  await sleep(300);
  await send(member, 1);
  await member.cluster.close();
  world.living.delete(member.addr);
  if (await stored() < counts.at(-1)!) return "close() lost a request";
}

/** Runs the drills, and returns the first violation. */
export async function runDrills({ world, stores, request, sleep }: Limiters): Violation {
  const untilMs = world.time.nowMs + MAX_DRILLS_MS;
  for (
    const drill of [lateBatch, lateProposal, timedOutBatch, staleMembers, resetElsewhere, closing]
  ) {
    const key = drill.name;
    // A drill's cut can cause a quarantine of 30 s, and the final checks have time for only one.
    while (world.unsettled() !== undefined && world.time.nowMs < untilMs) await sleep(250);
    if (world.time.nowMs >= untilMs) return;
    const members = [...world.living.values()].filter((one) => stores.has(one));
    const leader = members.find(({ cluster }) => cluster.isLeader(key));
    const [first, ...rest] = members.filter((one) => one !== leader);
    if (leader === undefined || first === undefined) continue;
    const store = stores.get(leader)!;
    const counts: (number | undefined)[] = [];
    world.report(`drills ${key}`);
    const violation = await drill({
      world,
      leader,
      others: [first, ...rest],
      halfShare: Math.ceil(EXCESS / members.length / 2),
      counts,
      sleep,
      send: (process, length) =>
        Promise.all(Array.from({ length }, async () => counts.push(await request(process, key)))),
      stored: () => store.get(key).then((info) => info?.totalHits ?? NaN, () => NaN),
      reset: () => store.resetKey(key).then(() => true, () => false),
    });
    if (violation !== undefined) return violation;
  }
}
