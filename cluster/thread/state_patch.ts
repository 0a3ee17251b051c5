/**
 * The difference between two states. Records that are unchanged keep their identity on the other
 * thread, as views and settings rely on that.
 *
 * @module
 */

/** By field: `[]` if it is unchanged, `[value]`, or a list in which a number is an index into the old one. */
export type StatePatch = Readonly<
  Record<
    string,
    readonly [value?: unknown] | { readonly list: readonly (number | readonly [unknown])[] }
  >
>;

export function patchOf(before: object, after: object): StatePatch {
  return Object.fromEntries(
    Object.entries(after).map(([field, value]): [string, StatePatch[string]] => {
      const old: unknown = Reflect.get(before, field);
      if (value === old) return [field, []];
      if (!Array.isArray(value) || !Array.isArray(old)) return [field, [value]];
      const indexes = new Map(old.map((record, index) => [record, index]));
      return [field, { list: value.map((record) => indexes.get(record) ?? [record]) }];
    }),
  );
}

export function patched<T extends object>(before: T, patch: StatePatch): T {
  return Object.fromEntries(
    Object.entries(patch).map(([field, change]) => {
      const old: unknown = Reflect.get(before, field);
      if (!("list" in change)) return [field, change.length === 0 ? old : change[0]];
      return [
        field,
        change.list.map((one) => typeof one === "number" ? (old as unknown[])[one] : one[0]),
      ];
    }),
  ) as T;
}
