/** Names an object. */
export interface Address {
  readonly kind: string;
  readonly key: string;
}

/** The same as one text. */
export function idOf({ kind, key }: Address): string {
  return `${kind.length} ${kind}${key}`;
}
