// deno-lint-ignore-file no-console
/**
 * `deno task vectors [FILE]` checks placement vectors against `shard/`. The default file,
 * tests/testdata/shard-vectors.json, shows the format: `keys`, `builders` and `clusters` with their
 * lookups, and hexadecimal hashes. It prints the number of matches of each kind, or prints the
 * first mismatch and exits with 1.
 */
import {
  type Algorithm,
  keyBuilder,
  multiprobe,
  type Operation,
  type PeerState,
  rendezvous,
  ring,
  sharder,
  stringKey,
} from "../shard/mod.ts";
import { help, usage } from "./usage.ts";

interface Lookup {
  readonly key: string;
  readonly op: Operation;
  readonly count: number;
  readonly owners: readonly string[] | null;
  readonly error?: string;
}

interface Cluster {
  readonly algorithm: string;
  readonly tokens?: number;
  readonly peers: readonly { readonly name: string; readonly state: PeerState }[];
  readonly lookups: readonly Lookup[];
}

/** A file of vectors. */
export interface Vectors {
  /** Strings and their hashes. */
  readonly keys?: readonly { readonly text: string; readonly hash: string }[];
  /** Sequences of strings and the hash of each sequence. */
  readonly builders?: readonly { readonly chunks: readonly string[]; readonly hash: string }[];
  /** Peer lists and their expected lookup results. */
  readonly clusters?: readonly Cluster[];
}

/** The number of matching vectors of each kind. */
export type Counts = Readonly<Record<string, number>>;

function algorithmOf({ algorithm, tokens }: Cluster): Algorithm {
  switch (algorithm) {
    case "ring":
      return ring(tokens === undefined ? {} : { tokens });
    case "rendezvous":
      return rendezvous();
    case "multiprobe":
      return multiprobe();
    default:
      throw new TypeError(
        `Cannot check a cluster as 'algorithm' must be ring, rendezvous or multiprobe: current value is ${algorithm}`,
      );
  }
}

function expect(what: string, actual: unknown, expected: unknown): void {
  const is = JSON.stringify(actual);
  const shouldBe = JSON.stringify(expected);
  if (is !== shouldBe) throw new Error(`${what}: expected ${shouldBe}, got ${is}`);
}

/** The lists that an item of each kind must have. */
const shapes: { readonly [Kind in keyof Required<Vectors>]: readonly string[] } = {
  keys: [],
  builders: ["chunks"],
  clusters: ["peers", "lookups"],
};

/** Rejects a malformed or empty file, which would otherwise pass without checking anything. */
function assertVectors(vectors: Vectors): void {
  const fields = fieldsOf(vectors);
  for (const [kind, lists] of Object.entries(shapes)) {
    const items = fields[kind];
    if (items === undefined) continue;
    if (!Array.isArray(items)) refuse(`'${kind}' must be a list`, items);
    for (const [i, item] of items.entries()) {
      const isWhole = typeof item === "object" && item !== null &&
        lists.every((name) => Array.isArray(item[name]));
      if (!isWhole) {
        const needed = lists.length > 0 ? ` with the lists ${lists.join(" and ")}` : "";
        refuse(`'${kind}[${i}]' must be an object${needed}`, item);
      }
    }
  }
  const { keys = [], builders = [], clusters = [] } = fields as Vectors;
  if (keys.length + builders.length + clusters.flatMap(({ lookups }) => lookups).length === 0) {
    throw new TypeError(
      `Cannot check vectors as there must be some in 'keys', 'builders' or 'clusters': current value has none`,
    );
  }
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  return isObject ? value as Record<string, unknown> : {};
}

function refuse(rule: string, value: unknown): never {
  const current = JSON.stringify(value)?.slice(0, 40);
  throw new TypeError(`Cannot check vectors as ${rule}: current value is ${current}`);
}

/**
 * Checks vectors.
 *
 * @param vectors The parsed file.
 * @returns The number of matching vectors of each kind.
 * @throws {Error} On the first mismatch.
 * @throws {TypeError} If there are no vectors or a required list is missing.
 */
export function checkVectors(vectors: Vectors): Counts {
  assertVectors(vectors);
  const counts: Record<string, number> = {};
  const count = (kind: string) => counts[kind] = (counts[kind] ?? 0) + 1;
  const hex = (key: bigint) => key.toString(16).padStart(16, "0");

  for (const [i, { text, hash }] of (vectors.keys ?? []).entries()) {
    expect(`keys[${i}]`, hex(stringKey(text)), hash);
    count("keys");
  }
  for (const [i, { chunks, hash }] of (vectors.builders ?? []).entries()) {
    const builder = keyBuilder().write("forgotten").reset();
    for (const chunk of chunks) builder.write(chunk);
    expect(`builders[${i}]`, hex(builder.key()), hash);
    expect(`builders[${i}] asked again`, hex(builder.key()), hash);
    count("builders");
  }
  for (const [i, cluster] of (vectors.clusters ?? []).entries()) {
    const peers = cluster.peers.map((peer) => ({ ...peer, addr: "127.0.0.1:1", self: false }));
    const owners = sharder(algorithmOf(cluster), peers);
    for (
      const [j, { key, op, count: need, owners: expected, error }] of cluster.lookups.entries()
    ) {
      const what = `clusters[${i}].lookups[${j}] (${cluster.algorithm}, key ${key})`;
      let actual: readonly string[] | null = null;
      let message: string | undefined;
      try {
        actual = owners.lookup(key, need, op).map(({ name }) => name);
      } catch (thrown) {
        message = thrown instanceof Error ? thrown.message : String(thrown);
      }
      expect(what, actual, expected);
      expect(`${what}, error`, message, error);
      count(`${cluster.algorithm} lookups`);
    }
    count("clusters");
  }
  return counts;
}

if (import.meta.main) {
  help(import.meta.url);
  if (Deno.args.length > 1) {
    usage(
      `Cannot check vectors as there must be one file: current value is ${Deno.args.join(" ")}`,
    );
  }
  const file = Deno.args[0] ?? new URL("../tests/testdata/shard-vectors.json", import.meta.url);
  try {
    const counts = checkVectors(JSON.parse(await Deno.readTextFile(file)));
    for (const [kind, count] of Object.entries(counts)) console.log(`${count} ${kind} agree`);
  } catch (error) {
    console.error(`${file}: ${error instanceof Error ? error.message : error}`);
    Deno.exit(1);
  }
}
