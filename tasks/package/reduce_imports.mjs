// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * Takes the transitive reduction of the imports between ES chunks: if A imports B and C, and B
 * imports C, then A gets C's names from B, which re-exports them. Node resolves a path for each
 * pair of importer and file, and this removes most pairs. Re-exports cost nothing once linked.
 *
 * @module
 */
import { posix } from "node:path";

const IMPORT = /^import \{ (.+) \} from "(\..+)";$/gm;

/**
 * Rewrites the imports. Every line keeps its number, so the source maps stay valid.
 *
 * @param {readonly import("rolldown").OutputChunk[]} output
 * @returns {Map<string, string>} the code of each file
 */
export function reduceImports(output) {
  const chunks = new Map(
    output.map((
      { fileName, code, imports, isEntry },
      index,
    ) => [fileName, { fileName, code, imports, isEntry, index, reExports: new Set() }]),
  );
  // An entry cannot re-export, as the names would become public.
  const internalImports = ({ imports }) =>
    imports.map((name) => chunks.get(name)).filter((chunk) => chunk?.isEntry === false);
  for (const chunk of chunks.values()) {
    chunk.loads = new Set(internalImports(chunk));
    for (const next of chunk.loads) internalImports(next).forEach((one) => chunk.loads.add(one));
    if (chunk.loads.has(chunk)) throw new Error(`Cannot build as ${chunk.fileName} is in a cycle`);
  }

  /** Returns `{ … } from "…"`, by which `importer` gets pairs of an exported and a local name. */
  function clause(importer, owner, bindings) {
    const [via = owner] = internalImports(importer).filter(({ loads }) => loads.has(owner))
      .sort((a, b) => b.loads.size - a.loads.size);
    const names = bindings.map(([name, local = name]) => {
      if (via === owner) return `${name} as ${local}`;
      const alias = `${name}$${owner.index}`;
      via.reExports.add(`export ${clause(via, owner, [[name, alias]])};\n`);
      return `${alias} as ${local}`;
    });
    const path = posix.relative(posix.dirname(importer.fileName), via.fileName);
    return `{ ${names.join(", ")} } from "${path.startsWith(".") ? "" : "./"}${path}"`;
  }

  for (const chunk of chunks.values()) {
    chunk.code = chunk.code.replace(IMPORT, (_, names, path) => {
      const owner = chunks.get(posix.join(posix.dirname(chunk.fileName), path));
      return `import ${clause(chunk, owner, names.split(", ").map((one) => one.split(" as ")))};`;
    });
  }
  return new Map([...chunks].map(([fileName, { code, reExports }]) => [
    fileName,
    code.replace(/(\/\/# sourceMappingURL=.*\n?)?$/, (last) => [...reExports, last].join("")),
  ]));
}
