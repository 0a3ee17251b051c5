/**
 * Extracts one address for each pod from the EndpointSlices of a Service.
 *
 * @module
 */

/** The fields of an EndpointSlice that are used. Kubernetes writes `null` for empty lists. */
export interface Slice {
  readonly metadata?: { readonly name?: string; readonly resourceVersion?: string };
  readonly addressType?: string;
  readonly endpoints?: readonly Endpoint[] | null;
  readonly ports?: readonly { readonly name?: string; readonly port?: number }[] | null;
}

interface Endpoint {
  readonly addresses?: readonly string[];
  readonly targetRef?: { readonly uid?: string };
}

/** Selects the member's address and port among those of its pod. */
export interface Choice {
  readonly port: number;
  readonly portName: string | undefined;
  /** The preferred family of a dual-stack pod. */
  readonly family: 4 | 6;
}

/** The address of a possible member. */
export interface Pod {
  readonly host: string;
  readonly port: number;
}

/**
 * Returns each pod once, even if several slices list it. Conditions are ignored: members must meet
 * before they are ready, and a terminating one still hands off its data.
 */
export function podsOf(slices: Iterable<Slice>, choice: Choice): readonly Pod[] {
  const pods = new Map<string, Pod>();
  for (const { addressType, endpoints, ports } of slices) {
    if (addressType !== "IPv4" && addressType !== "IPv6") continue;
    const named = objectsOf(ports).find(({ name = "" }) => name === choice.portName);
    for (const { addresses, targetRef } of objectsOf(endpoints)) {
      const host = addresses?.[0];
      if (typeof host !== "string") continue;
      const id = targetRef?.uid ?? host;
      if (pods.has(id) && addressType !== `IPv${choice.family}`) continue;
      pods.set(id, { host, port: named?.port ?? choice.port });
    }
  }
  return [...pods.values()];
}

/** Returns the objects of an unvalidated list. */
export function objectsOf<T>(list: readonly T[] | null | undefined): readonly T[] {
  return Array.isArray(list) ? list.filter((one) => typeof one === "object" && one !== null) : [];
}
