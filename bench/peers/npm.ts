/** Answers measurements of lookups, and of adding a node, with other npm packages, on Deno: JSON lines in, JSON lines out. */
import { createInterface } from "node:readline";
import process from "node:process";
import ConsistentHash from "npm:consistent-hash@1.2.2";
import HashRing from "npm:hashring@3.2.0";
import { benchKeys, benchPeers } from "./workload.ts";

interface Ring {
  lookup(key: string): unknown;
  add(name: string): void;
  remove(name: string): void;
}

const keys = benchKeys();
const made = new Map<string, Ring>();
const warmed = new Set<string>();

/** With the package's own number of points a node, or with `points`, a multiple of 4. */
function ringOf(algorithm: string, nodes: number, points?: number): Ring {
  const names = benchPeers(nodes).map(({ name }) => name);
  if (algorithm === "hashring") {
    // Four points come from each hash of a node.
    const hashring = points === undefined
      ? new HashRing(names)
      : new HashRing(names, "md5", { "vnode count": points / 4 });
    return {
      lookup: (key) => hashring.range(key, 3),
      add: (name) => void hashring.add(name),
      remove: (name) => void hashring.remove(name),
    };
  }
  const ring = new ConsistentHash({
    distribution: "uniform",
    // A ring that is large enough for so many points; hashes have 29 bits.
    ...(points === undefined ? {} : { controlPoints: points, range: 2 ** 29 - 3 }),
  });
  for (const name of names) ring.add(name);
  return {
    lookup: (key) => ring.get(key, 3),
    add: (name) => void ring.add(name),
    remove: (name) => void ring.remove(name),
  };
}

/** Lookups, after a while of warming up in a ring that is new. */
function lookups({ lookup }: Ring, warm: boolean, ms: number): { ns: number; n: number } {
  let n = 0;
  let at = 0;
  let ns = 0;
  for (const forMs of warm ? [ms] : [300, ms]) {
    const from = performance.now();
    let elapsedMs = 0;
    for (n = 0; elapsedMs < forMs; n += 16, elapsedMs = performance.now() - from) {
      for (let i = 0; i < 16; i++) lookup(keys[at++ & 8_191]!);
    }
    ns = elapsedMs * 1e6 / n;
  }
  return { ns, n };
}

/**
 * Adds a node and does one lookup, since some packages build their ring lazily. The removal is not
 * timed.
 */
function additions(ring: Ring, warm: boolean, ms: number): { ns: number; n: number } {
  const unmeasured = warm ? 0 : 2;
  let n = 0;
  let spentMs = 0;
  const started = performance.now();
  while (n <= unmeasured || performance.now() - started < ms) {
    const from = performance.now();
    ring.add("one-more");
    ring.lookup("first");
    if (n++ >= unmeasured) spentMs += performance.now() - from;
    ring.remove("one-more");
    ring.lookup("first");
  }
  return { ns: spentMs * 1e6 / (n - unmeasured), n: n - unmeasured };
}

for await (const line of createInterface({ input: process.stdin })) {
  const { id, what, algorithm, nodes, points, ms } = JSON.parse(line);
  const name = `${algorithm}/${nodes}/${points}`;
  const ring = made.get(name) ?? ringOf(algorithm, nodes, points);
  made.set(name, ring);
  const warm = warmed.has(`${what}/${name}`);
  warmed.add(`${what}/${name}`);
  const measured = (what === "add" ? additions : lookups)(ring, warm, ms);
  process.stdout.write(JSON.stringify({ id, ok: true, ...measured }) + "\n");
}
