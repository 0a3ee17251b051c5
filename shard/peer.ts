/**
 * A node's declared role in its cluster.
 *
 * - `viewer`: reads the cluster, owns nothing;
 * - `participant`: owns keys for reads and writes;
 * - `terminating`: about to leave: still owns keys for reads, takes no new writes.
 */
export type PeerState = "viewer" | "participant" | "terminating";

/**
 * The kind of lookup: owners that serve reads (`read`), or owners that also accept writes
 * (`readWrite`).
 */
export type Operation = "read" | "readWrite";

/** The labels that a node gives itself, such as its role, zone or weight. Frozen. */
export type Tags = Readonly<Record<string, string>>;

/** One member of the cluster, as a node sees it. Frozen. */
export interface Peer {
  /** Unique name. Identity is the name; the address may change. */
  readonly name: string;
  /** Where the peer listens, `host:port`, IPv6 in brackets. */
  readonly addr: string;
  /** Whether this is the node that reports it. */
  readonly self: boolean;
  /** The peer's last declared state. */
  readonly state: PeerState;
  /** Increases with every restart. Absent if the peer advertises none, like ckit's Go nodes. */
  readonly generation?: number;
  /** The peer's tags. Absent if it has none. */
  readonly tags?: Tags;
}

/** Whether two peers are equal in every field. */
export function samePeer(a: Peer, b: Peer): boolean {
  return a === b ||
    a.name === b.name && a.addr === b.addr && a.state === b.state && a.self === b.self &&
      a.generation === b.generation && sameTags(a.tags, b.tags);
}

/** Whether two sets of tags are equal. Absent tags equal empty ones. */
export function sameTags(a: Tags | undefined, b: Tags | undefined): boolean {
  if (a === b) return true;
  const entries = Object.entries(a ?? {});
  return entries.length === Object.keys(b ?? {}).length &&
    entries.every(([key, value]) => b![key] === value);
}
