/**
 * Tracks each member's storage ID. A member whose disk was wiped or replaced has lost its votes and
 * acknowledged entries. Under its old ID it could vote twice in a term, or elect a leader that
 * lacks committed entries. Its storage ID is therefore persisted at the first handshake, and
 * streams in both directions are rejected on a mismatch until the member is removed.
 *
 * A node that never contacted the member before the wipe cannot detect it.
 *
 * @module
 */
import { isMember, isVoter, membersOf } from "../core/group/config.ts";
import type { ClusterConfig, Index, NodeId } from "../core/entry.ts";
import type { KnownStorage } from "../log_store.ts";
import { addressProblem } from "../member_address.ts";

const FENCED = "given up";
/** The storage ID of a member with a user-supplied address and no handshake yet. */
const UNKNOWN = "";

/**
 * Returns a record that fences a member permanently, regardless of storage or membership changes.
 */
export function fencedRecord(id: NodeId): KnownStorage {
  return { id, storageId: FENCED, since: Number.MAX_SAFE_INTEGER };
}

/** Returns a member's record with a user-supplied address. */
export function recordWithAddress(
  id: NodeId,
  address: string,
  known: KnownStorage = { id, storageId: UNKNOWN, since: 0 },
): KnownStorage {
  return { ...known, address };
}

/** Options of {@link MemberStorages}. */
export interface MemberStoragesOptions {
  /** The persisted records. */
  readonly known: readonly KnownStorage[];
  /** Persists the records. Calls never overlap. */
  readonly remember: (storages: readonly KnownStorage[]) => Promise<void>;
  /** Reports a failed background write. */
  readonly failed: (error: unknown) => void;
}

/** The storage IDs of the other members. */
export class MemberStorages {
  readonly #options: MemberStoragesOptions;
  readonly #known: Map<NodeId, KnownStorage>;
  /** The records on the disk. */
  #saved: readonly KnownStorage[];
  #config: ClusterConfig;
  #configIndex: Index;
  /** Whether `#known` has unpersisted changes. */
  #unsaved = false;
  #saving: Promise<void> | undefined;

  constructor(
    options: MemberStoragesOptions,
    initial: { readonly config: ClusterConfig; readonly configIndex: Index },
  ) {
    this.#options = options;
    this.#known = new Map(options.known.map((record) => [record.id, record]));
    this.#saved = options.known;
    this.#config = initial.config;
    this.#configIndex = initial.configIndex;
  }

  /**
   * Verifies a peer's storage ID. Resolves to `undefined` once it is accepted and persisted.
   *
   * @param address The peer's advertised address.
   * @returns The reason for rejection and its remedy.
   * @throws {Error} When its storage ID cannot be persisted. The peer must not be admitted yet.
   */
  async admit(id: NodeId, storageId: string, address?: string): Promise<string | undefined> {
    const refused = this.refuses(id, storageId);
    if (refused !== undefined) return refused;
    this.#recordStorageId(id, storageId);
    if (address !== undefined) this.#recordAddress(id, address);
    await this.#save().catch((error) => {
      // A full disk must not keep out a known member for the sake of its address.
      if (!this.#saved.some((one) => one.id === id && one.storageId === storageId)) throw error;
      this.#options.failed(error);
    });
    return undefined;
  }

  /** Returns the reason this storage ID is rejected, or `undefined`. */
  refuses(id: NodeId, storageId: string): string | undefined {
    const known = this.#known.get(id);
    if (known === undefined || known.storageId === storageId) return undefined;
    if (known.storageId === UNKNOWN) return undefined;
    return refusal(id, known.storageId, storageId);
  }

  /** Returns members whose storage ID is unknown. A learner tracks only voters. */
  unidentified(self: NodeId): readonly NodeId[] {
    const hasVote = isVoter(this.#config, self);
    return membersOf(this.#config).filter((id) =>
      id !== self && (hasVote || isVoter(this.#config, id)) &&
      (this.#known.get(id)?.storageId ?? UNKNOWN) === UNKNOWN
    );
  }

  /**
   * Records a new active configuration.
   *
   * @param open Connected peers, which may not have been members at their handshake.
   */
  changed(
    config: ClusterConfig,
    configIndex: Index,
    open: Iterable<readonly [NodeId, string]>,
  ): void {
    this.#config = config;
    this.#configIndex = configIndex;
    for (const [id, record] of this.#known) {
      // Later configurations were truncated.
      if (record.since > configIndex && record.storageId !== FENCED) {
        this.#known.set(id, { ...record, since: configIndex });
        this.#unsaved = true;
      }
    }
    this.recordConnected(open);
  }

  /** Records connected peers, which may have been removed and re-added since their handshake. */
  recordConnected(open: Iterable<readonly [NodeId, string]>): void {
    for (const [id, storageId] of open) this.#recordStorageId(id, storageId);
    this.#saveSoon();
  }

  /** Forgets members absent from an applied configuration, so they may return with new storage. */
  applied(config: ClusterConfig, configIndex: Index): void {
    for (const [id, { since }] of this.#known) {
      // A restart replays configurations that predate later members.
      if (since > configIndex || isMember(config, id)) continue;
      this.#known.delete(id);
      this.#unsaved = true;
    }
    this.#saveSoon();
  }

  /**
   * Records a storage ID and the latest configuration it was seen in. A member re-added before its
   * removal is applied must keep its record, or it could return with an empty disk.
   */
  #recordStorageId(id: NodeId, storageId: string): void {
    if (storageId === "") return; // the store has no ID
    if (!isMember(this.#config, id)) return; // non-members can invent IDs
    const known = this.#known.get(id);
    if (known !== undefined) {
      const isKnown = known.storageId === storageId && known.since >= this.#configIndex;
      if (isKnown || ![storageId, UNKNOWN].includes(known.storageId)) return;
    }
    this.#known.set(id, { ...known, id, storageId, since: this.#configIndex });
    this.#unsaved = true;
  }

  /**
   * Persists an address that differs from the configuration, to find the member after a restart.
   */
  #recordAddress(id: NodeId, address: string): void {
    const known = this.#known.get(id);
    if (known === undefined) return;
    const configured = this.#config.addresses.find(([member]) => member === id)?.[1];
    const hasMoved = address !== configured && addressProblem(address) === undefined;
    if ((hasMoved ? address : undefined) === known.address) return;
    const { address: _, ...rest } = known;
    this.#known.set(id, hasMoved ? { ...rest, address } : rest);
    this.#unsaved = true;
  }

  #saveSoon(): void {
    if (this.#unsaved) this.#save().catch((error) => this.#options.failed(error));
  }

  /** Resolves once all records are durable, including those added during the write. */
  async #save(): Promise<void> {
    while (this.#unsaved || this.#saving !== undefined) {
      this.#saving ??= this.#write().finally(() => {
        this.#saving = undefined;
      });
      await this.#saving;
    }
  }

  async #write(): Promise<void> {
    this.#unsaved = false;
    try {
      const records = [...this.#known.values()];
      await this.#options.remember(records);
      this.#saved = records;
    } catch (error) {
      this.#unsaved = true; // the next handshake retries
      throw error;
    }
  }
}

function refusal(id: NodeId, known: string, actual: string): string {
  const short = (storageId: string) => storageId === "" ? "none" : `${storageId.slice(0, 8)}…`;
  const reason = known === FENCED
    ? `Member '${id}' was fenced when the group was manually recovered: their logs have diverged.`
    : `Member '${id}' has storage ${short(actual)}, but had ${
      short(known)
    }: its disk was wiped or replaced, so it has lost its votes.`;
  return [
    reason,
    `Remedy: stop it, remove '${id}' from the group,`,
    "start it with an empty directory, a new id and without 'bootstrap', and add it as a new member",
  ].join(" ");
}
