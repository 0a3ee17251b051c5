/**
 * The one way in which a member imports a module late. An import fails when no file descriptor is
 * free or the package is being reinstalled, and the runtime may then repeat that failure until the
 * process ends. A member therefore loads at its start what others can ask of it, and its health
 * shows any other failure.
 *
 * @module
 */
import { wordOf } from "./pure/words.ts";

const modules = /* @__PURE__ */ new Map<string, Promise<unknown>>();
/** The error, by the name of each module whose latest import failed. */
const failures = /* @__PURE__ */ new Map<string, unknown>();

/**
 * Imports a module once for each thread. After a failure, the next call tries again.
 *
 * @param name The module's path in the package without `.ts`, or its specifier if it is external.
 * @param load Contains the literal import, which bundlers must see.
 */
export function loadModule<T>(name: string, load: () => Promise<T>): Promise<T> {
  const known = modules.get(name);
  if (known !== undefined) return known as Promise<T>;
  const loading = load();
  modules.set(name, loading);
  loading.then(() => failures.delete(name), (error) => {
    modules.delete(name);
    failures.set(name, error);
  });
  return loading;
}

/** The health reason for this thread's failed imports, if there are any. */
export function importProblem(member: () => string): string | undefined {
  if (failures.size === 0) return undefined;
  const [name, error] = failures.entries().next().value!;
  const cause = String(Object(error).code ?? wordOf(error)).slice(0, 200).toWellFormed();
  return `${member()} could not load the module ${name}, so calls that need it fail: check its installation and its limit of open files, and restart it (${cause})`;
}
