/** Returns the one value of a name that all loaded copies of the package share. Its shape must stay compatible across versions. */
export function processWide<T>(name: string, create: () => T): T {
  return (globalThis as Record<symbol, T>)[Symbol.for(`@ck/cluster/${name}`)] ??= create();
}
