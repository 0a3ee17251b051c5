/** Identifies an object. */
export interface ObjectId {
  readonly kind: string;
  readonly key: string;
}

/** An unambiguous map key for an object. */
export function idOf({ kind, key }: ObjectId): string {
  return `${kind.length} ${kind}${key}`;
}
