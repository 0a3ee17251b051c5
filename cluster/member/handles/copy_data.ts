import { deepStoredFormOf } from "../../store/value_forms.ts";

/**
 * Copies the arguments of a call that runs later, as the caller may change them meanwhile. Unlike
 * `structuredClone`, it keeps functions and class instances, for the call to accept or reject.
 */
export function copyData<T>(data: T): T {
  try {
    return copy(data, new Set()) as T;
  } catch {
    return data; // too deep, or a getter threw: the call reports it
  }
}

/** Like {@link copyData}, but first converts the class instances in the argument at `valueAt`. */
export function copyArguments<T>(args: readonly T[], valueAt: number): readonly T[] {
  try {
    return copyData(args.map((one, at) => at === valueAt ? deepStoredFormOf(one) as T : one));
  } catch {
    return args; // toJSON() or a getter threw: the call reports it
  }
}

function copy(value: unknown, ancestors: Set<unknown>): unknown {
  if (typeof value !== "object" || value === null || ancestors.has(value)) return value;
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
  const child = (one: unknown): unknown => copy(one, ancestors);
  ancestors.add(value);
  try {
    switch (Object.getPrototypeOf(value)) {
      case Array.prototype:
        return (value as unknown[]).map(child);
      case Date.prototype:
        return new Date(value as Date);
      case Set.prototype:
        return new Set([...value as Set<unknown>].map(child));
      case Map.prototype:
        return new Map([...value as Map<unknown, unknown>].map(child) as [unknown, unknown][]);
      case Object.prototype:
      case null: {
        const fields: Record<string, unknown> = { ...value };
        for (const key of Object.keys(fields)) fields[key] = child(fields[key]);
        return fields;
      }
      default:
        return value;
    }
  } finally {
    ancestors.delete(value);
  }
}
