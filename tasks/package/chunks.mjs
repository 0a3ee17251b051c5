// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * Plans the chunks of the npm package.
 *
 * An exact split, where no export loads a module that it does not need, gives the main entry about
 * 100 files, and Node's module loader spends time and memory on every import between them. Its
 * chunks are therefore merged, cheapest pair first, while every export stays within a budget and no
 * export of the toolkit gains a directory.
 *
 * @module
 */
import { directoriesOf } from "./limits.mjs";

/** The factor by which merging may increase the code that an export loads or can reach. */
const MAX_GROWTH = 1.2;
/** A further allowance, with which the smallest exports can share one chunk of helpers. */
const SPARE_BYTES = 12_000;
/** The part of a size limit that merging may fill, as the sizes before merging are estimates. */
const USABLE_SHARE = 0.9;

/**
 * @typedef {object} Chunk
 * @property {string[]} moduleIds
 * @property {string[]} directories Those of its modules.
 * @property {number} bytes Infinite for an external module, so that no export gains one.
 * @property {Chunk[]} imports
 * @property {Chunk[]} dynamicImports
 */

const loads = (chunk) => chunk.imports;
const reaches = (chunk) => [...chunk.imports, ...chunk.dynamicImports];
const bytesOf = (chunks) => chunks.reduce((sum, { bytes }) => sum + bytes, 0);
const ownBytesOf = (chunks) => bytesOf([...chunks].filter(({ bytes }) => bytes < Infinity));

function closure(starts, edgesOf) {
  const seen = new Set(starts);
  for (const chunk of seen) for (const next of edgesOf(chunk)) seen.add(next);
  return seen;
}

/** @returns {Map<string, Chunk>} by file name or specifier */
function graphOf(output) {
  const graph = new Map();
  const named = (name) => {
    if (!graph.has(name)) {
      graph.set(name, { bytes: Infinity, directories: [], imports: [], dynamicImports: [] });
    }
    return graph.get(name);
  };
  for (const { fileName, moduleIds, code, imports, dynamicImports } of output) {
    Object.assign(named(fileName), {
      moduleIds: [...moduleIds],
      directories: [...directoriesOf(moduleIds)],
      bytes: code.length,
      imports: imports.map(named),
      dynamicImports: dynamicImports.map(named),
    });
  }
  return graph;
}

function budgetOf(entry, edgesOf, isIndependent, limitBytes = Infinity) {
  const exact = [...closure([entry], edgesOf)];
  const own = new Set(exact.flatMap(({ directories }) => directories));
  return {
    entry,
    edgesOf,
    maxBytes: Math.min(MAX_GROWTH * ownBytesOf(exact) + SPARE_BYTES, USABLE_SHARE * limitBytes),
    permits: ({ directories }) => !isIndependent || directories.every((name) => own.has(name)),
  };
}

/** For each candidate and budget, the share of the remaining budget that importing it would use. */
function importCosts(candidates, budgets) {
  const states = budgets.map(({ entry, edgesOf, maxBytes, permits }) => {
    const present = closure([entry], edgesOf);
    return { edgesOf, present, permits, spareBytes: Math.max(1, maxBytes - ownBytesOf(present)) };
  });
  return candidates.map((chunk) => {
    const needed = new Map([loads, reaches].map((edges) => [edges, [...closure([chunk], edges)]]));
    return states.map(({ edgesOf, present, permits, spareBytes }) => {
      if (present.has(chunk)) return 0;
      const added = needed.get(edgesOf).filter((one) => !present.has(one));
      return added.every(permits) ? bytesOf(added) / spareBytes : Infinity;
    });
  });
}

function cheapestPair(candidates, budgets) {
  const costs = importCosts(candidates, budgets);
  const indirect = candidates.map((chunk) => closure(chunk.imports.flatMap(loads), loads));
  let best = { cost: Infinity, pair: undefined };
  for (const [i, a] of candidates.entries()) {
    for (const [j, b] of candidates.slice(0, i).entries()) {
      // A chunk between the two would close a cycle, and run before its imports.
      if (indirect[i].has(b) || indirect[j].has(a)) continue;
      const cost = costs[i].reduce((sum, share, k) => {
        if (share > 0 && costs[j][k] > 0) return sum; // this export has neither
        const added = share + costs[j][k];
        return added > 1 ? Infinity : sum + added;
      }, 0);
      if (cost < best.cost) best = { cost, pair: [a, b] };
    }
  }
  return best.pair;
}

function merge(graph, target, source) {
  target.bytes += source.bytes;
  target.moduleIds.push(...source.moduleIds);
  target.directories.push(...source.directories);
  for (const edges of ["imports", "dynamicImports"]) {
    target[edges].push(...source[edges]);
    for (const chunk of graph.values()) {
      const redirected = new Set(chunk[edges].map((one) => one === source ? target : one));
      chunk[edges] = [...redirected].filter((one) => one !== chunk);
    }
  }
}

/**
 * The bundler gives a group all that its sources import and no earlier group has. That includes what
 * a module only re-exports, which is no import between the chunks of the exact split.
 */
function dependenciesFirst(chunks, sourceImports) {
  const dependencies = new Map(chunks.map((chunk) => {
    const ids = closure(chunk.moduleIds, (id) => sourceImports.get(id) ?? []);
    return [chunk, chunks.filter(({ moduleIds }) => moduleIds.some((id) => ids.has(id)))];
  }));
  const compare = (a, b, edgesOf) => closure([a], edgesOf).size - closure([b], edgesOf).size;
  return chunks.toSorted((a, b) =>
    compare(a, b, (one) => dependencies.get(one)) || compare(a, b, loads)
  );
}

/**
 * Groups the modules that the main entry loads.
 *
 * @param {readonly import("rolldown").OutputChunk[]} output an exact split
 * @param {string} main the main entry's file name
 * @param {Map<string, import("./limits.mjs").Limits>} limits by the file name of each entry
 * @param {Map<string, string[]>} sourceImports the ids that each module imports, used or not
 * @returns {string[][]} the module ids of each chunk
 */
export function planChunks(output, main, limits, sourceImports) {
  const graph = graphOf(output);
  const entries = output.filter((one) => one.isEntry).map((one) => graph.get(one.fileName));
  const mainBytes = ownBytesOf(closure([graph.get(main)], loads));
  const budgets = [...limits].flatMap(([name, { isIndependent, maxLoadedShare }]) => [
    budgetOf(graph.get(name), loads, isIndependent, maxLoadedShare * mainBytes),
    budgetOf(graph.get(name), reaches, isIndependent),
  ]);
  const candidates = [...closure([graph.get(main)], loads)]
    .filter((chunk) => chunk.bytes < Infinity && !entries.includes(chunk));
  for (let pair; (pair = cheapestPair(candidates, budgets)) !== undefined;) {
    merge(graph, ...pair);
    candidates.splice(candidates.indexOf(pair[1]), 1);
  }
  return dependenciesFirst(candidates, sourceImports).map(({ moduleIds }) => moduleIds);
}
