/**
 * The public surface as data, and the changes to it that break a program. Names and arities are
 * compared, but types are not.
 *
 * @module
 */

/** Maps each public name to its number of required arguments, or to {@link REQUIRED_PROPERTY}. */
export type Surface = Readonly<Record<string, number>>;

const REQUIRED_PROPERTY = -1;

interface Location {
  readonly filename: string;
  readonly byteIndex: number;
}

interface Signature {
  readonly params?: readonly { readonly kind: string; readonly optional?: boolean }[];
}

interface Member extends Signature {
  readonly name: string;
  readonly optional?: boolean;
  readonly accessibility?: string;
  readonly functionDef?: Signature;
  readonly tsType?: Type;
}

interface Definition extends Signature {
  readonly target?: Location;
  readonly extends?: string | readonly Type[];
  readonly constructors?: readonly Member[];
  readonly properties?: readonly Member[];
  readonly methods?: readonly Member[];
  readonly tsType?: Type;
}

type Type =
  | { readonly kind: "literal"; readonly value: { readonly string?: string } }
  | { readonly kind: "union" | "intersection"; readonly value: readonly Type[] }
  | { readonly kind: "typeLiteral"; readonly value: Definition }
  | { readonly kind: "typeRef"; readonly value: { readonly typeName: string } };

/** An exported symbol in the output of `deno doc --json`. */
export interface DocSymbol {
  readonly name: string;
  readonly declarations: readonly {
    readonly declarationKind: string;
    readonly location: Location;
    readonly def?: Definition;
  }[];
}

type Entry = readonly [name: string, required: number];

/** Lists the symbols of each export path, with their own and inherited members and literals. */
export function exportedSurface(modules: Readonly<Record<string, readonly DocSymbol[]>>): Surface {
  const all = Object.values(modules).flat();
  const keyOf = ({ filename, byteIndex }: Location): string => `${filename} ${byteIndex}`;
  const definitions = new Map(
    all.flatMap((one) => one.declarations).filter(({ def }) => !def?.target)
      .map(({ location, def }) => [keyOf(location), def]),
  );
  const definitionsOf = (symbol?: DocSymbol): Definition[] =>
    (symbol?.declarations ?? []).filter((one) => one.declarationKind === "export")
      .map(({ def }) => (def?.target ? definitions.get(keyOf(def.target)) : def) ?? {});

  const surface: Record<string, number> = {};
  for (const [path, symbols] of Object.entries(modules)) {
    const scope = new Map([...all, ...symbols].map((one) => [one.name, one]));
    const lookUp = (name: string): Definition[] => definitionsOf(scope.get(name));
    for (const { name } of symbols) {
      for (const definition of lookUp(name)) {
        const entries: Entry[] = [["", arityOf(definition)], ...entriesOf(definition, lookUp)];
        for (const [member, required] of entries) {
          const key = `${path} ${name}${member}`;
          surface[key] = Math.min(surface[key] ?? required, required); // of all overloads
        }
      }
    }
  }
  return surface;
}

function entriesOf(definition: Definition, lookUp: (name: string) => Definition[]): Entry[] {
  const { extends: bases = [], constructors = [], properties = [], methods = [] } = definition;
  const ofName = (name: string): Entry[] =>
    lookUp(name).flatMap((one) => entriesOf(one, (next) => next === name ? [] : lookUp(next)));
  const ofType = (type?: Type): Entry[] => {
    switch (type?.kind) {
      case "literal":
        return type.value.string === undefined ? [] : [[` "${type.value.string}"`, 0]];
      case "union":
      case "intersection":
        return type.value.flatMap(ofType);
      case "typeLiteral":
        return entriesOf(type.value, lookUp);
      case "typeRef":
        return ofName(type.value.typeName);
      default:
        return [];
    }
  };
  const isPublic = ({ accessibility }: Member): boolean => accessibility !== "private";
  const inherited = typeof bases === "string" ? ofName(bases) : bases.flatMap(ofType);
  return [
    ...inherited.filter(([name]) => name !== ".constructor" || constructors.length === 0),
    ...ofType(definition.tsType),
    ...[...constructors, ...methods].filter(isPublic)
      .map((one): Entry => [`.${one.name}`, arityOf(one.functionDef ?? one)]),
    ...properties.filter(isPublic).flatMap(({ name, optional, tsType }): Entry[] => [
      [`.${name}`, optional ? 0 : REQUIRED_PROPERTY],
      ...ofType(tsType).filter(([literal]) => literal.startsWith(" "))
        .map(([literal]): Entry => [`.${name}${literal}`, 0]),
    ]),
  ];
}

function arityOf({ params = [] }: Signature): number {
  return params.filter(({ kind, optional }) => !optional && !["assign", "rest"].includes(kind))
    .length;
}

/** The names that were removed on purpose. The changelog gives the upgrade step of each. */
const INTENDED_REMOVALS: ReadonlySet<string> = new Set([
  "./raft RaftCoreInit.thriftyMs",
  "./raft RaftInput.askers",
  "./raft RaftNodeOptions.thriftyMs",
  "./raft RaftOptions.thriftyMs",
]);

/** Describes each unintended change that can break a program written against `released`. */
export function breakingChanges(released: Surface, current: Surface): readonly string[] {
  // The tasks of benchmarks are no released interface.
  const changes = Object.keys(released)
    .filter((name) => !(name in current) && !name.startsWith("deno task bench:"))
    .filter((name) => !INTENDED_REMOVALS.has(name))
    .map((name) => `${name} was removed`);
  for (const [name, required] of Object.entries(current)) {
    const before = released[name];
    if (required === REQUIRED_PROPERTY) {
      // Results may gain properties, but callers construct the options.
      const [, options = ""] = /^(\S+ \w*Options)\./.exec(name) ?? [];
      if (options in released && before !== required) changes.push(`${name} is now required`);
    } else if (before !== undefined && before !== REQUIRED_PROPERTY && required > before) {
      changes.push(`${name} needs ${required} arguments instead of ${before}`);
    }
  }
  return changes;
}
