// @ts-nocheck: test code
import { text } from "node:stream/consumers";
import { getHeapSnapshot } from "node:v8";

/** The engine creates and drops values of other types as it compiles, whatever the program keeps. */
const PROGRAM_TYPES = ["object", "closure"];

/** These come and go with the traffic: spare buffers, and cancelled timers that are not swept yet. */
const POOLED = ["ArrayBuffer", "Buffer", "Entry"];
/** An RPC connection abbreviates up to 1,024 names that it has carried, in these two tables. */
const SYMBOL_TABLES = ["sent", "received"];
/** V8 holds these weakly, but Node's snapshot does not mark the edges so. */
const STRING_TABLE = "(Internalized strings)";

/**
 * Counts what this process can still reach. Unlike `heapUsed`, that is exact.
 *
 * @param pattern Selects the strings to count, by its first group.
 * @returns JSON in a buffer, so that a census adds nothing to the next.
 */
export async function heapCensus(pattern?: RegExp): Promise<Uint8Array> {
  const { snapshot: { meta }, nodes, edges, strings } = JSON.parse(await text(getHeapSnapshot()));
  const width = meta.node_fields.length;
  const typeOf = (node) => meta.node_types[0][nodes[node]];
  const nameOf = (node) => strings[nodes[node + 1]];
  function forEachEdge(visit) {
    for (let node = 0, at = 0; node < nodes.length; node += width) {
      for (const end = at + 3 * nodes[node + 4]; at < end; at += 3) {
        const type = meta.edge_types[0][edges[at]];
        if (type !== "weak" && nameOf(node) !== STRING_TABLE) {
          visit(node, edges[at + 2], type === "property" && strings[edges[at + 1]]);
        }
      }
    }
  }

  const tables = new Set(), buffers = new Set(), held = new Set();
  forEachEdge((_, to, property) => SYMBOL_TABLES.includes(property) && tables.add(to));
  forEachEdge((from, to) => tables.has(from) && buffers.add(to));
  forEachEdge((from, to) => {
    if (typeOf(to) === "string" && !tables.has(from) && !buffers.has(from)) held.add(to);
  });

  const counts = {}, named = {};
  for (const node of held) {
    const match = pattern?.exec(nameOf(node));
    if (match) named[match[1]] = (named[match[1]] ?? 0) + 1;
  }
  for (let node = 0; node < nodes.length; node += width) {
    if (!PROGRAM_TYPES.includes(typeOf(node)) || POOLED.includes(nameOf(node))) continue;
    const kind = `${typeOf(node)} ${nameOf(node).replace(/ \/ scope @\d+$/, "")}`;
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
  return new TextEncoder().encode(JSON.stringify({ counts, named }));
}

/** Returns the counts that have grown, each as a list of pairs with the largest growth first. */
export function growthOf(...censuses: [before: Uint8Array, after: Uint8Array]): object {
  const [before, after] = censuses.map((bytes) => JSON.parse(new TextDecoder().decode(bytes)));
  const grown = (table) =>
    Object.entries(after[table]).map(([key, count]) => [key, count - (before[table][key] ?? 0)])
      .filter(([, count]) => count > 0).sort((a, b) => b[1] - a[1]);
  return { kinds: grown("counts"), named: grown("named") };
}
