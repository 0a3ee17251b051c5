/**
 * From the EndpointSlices of a Service to one address for each pod.
 *
 * @module
 */

/** What is read of an EndpointSlice. Kubernetes writes `null` for empty lists. */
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

/** Which of a pod's addresses and ports is that of its member. */
export interface Choice {
  readonly port: number;
  readonly portName: string | undefined;
  /** Of a pod with two addresses. */
  readonly family: 4 | 6;
}

/** Where a member may be. */
export interface Pod {
  readonly host: string;
  readonly port: number;
}

/**
 * Each pod once, in however many slices it stands. Conditions are not looked at: members must meet before they are ready, and one that ends
 * still hands on its data.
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

/** The objects of what should be a list of them. */
export function objectsOf<T>(list: readonly T[] | null | undefined): readonly T[] {
  return Array.isArray(list) ? list.filter((one) => typeof one === "object" && one !== null) : [];
}
