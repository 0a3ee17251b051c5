import { type Bench, Members, type Rows } from "./harness.ts";
import { startRedis } from "./redis.ts";

const ENTRIES = 1_000_000;

/** A million entries of 100 bytes on each of three members: memory, restart and the longest stall of an event loop. */
export async function capacity(bench: Bench): Promise<Rows> {
  const { restartS, ...onDisk } = await restart(bench);
  const figures = {
    ...await inMemory(bench),
    "resident bytes an entry, Redis": await redisBytes(bench),
    "CPU time of a restart, s": restartS,
    ...onDisk,
  };
  return Object.fromEntries(Object.entries(figures).map(([name, value]) => [name, { value }]));
}

async function inMemory(bench: Bench): Promise<Record<string, number>> {
  await using members = new Members(bench);
  await members.add(3);
  await members.each((one) => one.call("fillSmall", ENTRIES / 10));
  const before = await members.each((one) => one.call("residentBytes"));
  await members.each((one) => one.call("longestStallMs"));
  await members.each((one) => one.call("fillSmall", ENTRIES * 1.1));
  const filling = await members.each((one) => one.call("longestStallMs"));
  const after = await members.each((one) => one.call("residentBytes"));
  const expiresAtMs = Date.now() + 40_000;
  await members.each((one) => one.call("fillSmall", ENTRIES * 1.1, expiresAtMs));
  if (Date.now() > expiresAtMs) throw new Error("The entries expired while they were written");
  await members.each((one) => one.call("longestStallMs"));
  await members.each((one) => one.call("emptied", expiresAtMs + 60_000));
  return {
    "longest stall while filling, ms": Math.max(...filling),
    "until all have expired, s": (Date.now() - expiresAtMs) / 1_000,
    "longest stall while all expire, ms": Math.max(
      ...await members.each((one) => one.call("longestStallMs")),
    ),
    "resident bytes an entry": Math.max(...after.map((bytes, i) => bytes - before[i]!)) / ENTRIES,
  };
}

async function restart(bench: Bench): Promise<{ restartS: number } & Record<string, number>> {
  await using members = new Members(bench, { dir: await Deno.makeTempDir() });
  const cpuS = async () => Math.max(...await members.each((one) => one.call("cpuMs"))) / 1_000;
  await members.add(3);
  const emptyS = await cpuS();
  await members.each((one) => one.call("longestStallMs"));
  await members.each((one) => one.call("fillSmall", ENTRIES));
  const stalls = await members.each((one) => one.call("longestStallMs"));
  await members.restart();
  const restartS = await cpuS();
  const counts = await members.each((one) => one.call("entryCount"));
  if (counts.some((count) => count !== ENTRIES)) throw new Error(`Members hold ${counts} entries`);
  return {
    restartS,
    "CPU time of a start without data, s": emptyS,
    "longest stall while filling, with persistence, ms": Math.max(...stalls),
  };
}

async function redisBytes(bench: Bench): Promise<number> {
  await using redis = await startRedis(bench, false);
  await redis.clients[0]!.call("fill", ENTRIES / 10);
  const before = redis.residentBytes();
  await redis.clients[0]!.call("fill", ENTRIES * 1.1);
  return (redis.residentBytes() - before) / ENTRIES;
}
