/**
 * A hot reload starts a member where the process already has one. The new member closes the earlier
 * one, which ends all of the old code, and restores the data that would be lost with it.
 *
 * @module
 */
import { backendOf } from "../../coordination/coordination.ts";
import type { CallOptions } from "../../../kit/calls.ts";
import { systemClock } from "../../../kit/clock.ts";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import type { ClusterAdmin } from "../../member/cluster_access.ts";
import { replacementOf } from "../../member/handles/replacement.ts";
import { internalsOf } from "../../member/internals.ts";
import type { CloseOptions } from "../../member/shutdown/request_drain.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import { startStep } from "../start_step.ts";

export const DEFAULT_LISTEN = ":7946";

/** Key of this process's members by address. Global, because hot reload loads this module again. */
const OPENED = Symbol.for("@ck/cluster members");
/** How long a reload waits for the previous reload to finish, before it interrupts that. */
const SETTLE_TIMEOUT_MS = 5_000;
const BACKUP_TIMEOUT_MS = 10_000;

interface SavedData {
  readonly clusterName: string;
  readonly backup: Blob;
  /** Whether the member saved it for the next start too. */
  readonly isInFile: boolean;
}

/** Closes the member at an address. */
type Vacate = () => Promise<SavedData | undefined>;

/** The member that has an address. */
export interface Occupant {
  readonly cluster: Pick<ClusterAdmin, "members" | "backup" | "restore">;
  readonly close: (options: CloseOptions) => Promise<void>;
}

/** A member of `Cluster.join()`. */
export type Joining = Occupant["cluster"] & {
  start(seeds: readonly string[] | undefined, options: CallOptions): Promise<void>;
  close(options: CloseOptions): Promise<void>;
};

/** One member's entry among the process's members. */
export class AddressClaim {
  readonly #opened: Map<string, Vacate> =
    (globalThis as { [OPENED]?: Map<string, Vacate> })[OPENED] ??= new Map();
  readonly #at: string;
  readonly #options: ResolvedOptions;
  readonly #occupant = Promise.withResolvers<Occupant | undefined>();
  readonly #settled = Promise.withResolvers<void>();
  #inherited: SavedData | undefined;
  #hasStarted = false;

  constructor(at: string, options: ResolvedOptions) {
    this.#at = at;
    this.#options = options;
  }

  /** Whether {@link restore} has data to load. */
  get hasData(): boolean {
    return this.#inherited !== undefined;
  }

  /** Closes the previous member on the address. {@link occupy} or {@link release} must follow. */
  async take(): Promise<void> {
    const { logger, clusterName } = this.#options;
    const vacate = this.#opened.get(this.#at);
    if (!/(^|:)0$/.test(this.#at)) this.#opened.set(this.#at, this.#vacate);
    if (vacate === undefined) return;
    logger.warn(
      `replacing this process's member on ${this.#at}, as another was started there. Unless this is a hot reload, start once and share the member`,
    );
    const saved = await startStep(logger, "closing the member that it replaces", vacate);
    if (saved?.clusterName === clusterName) this.#inherited = saved;
  }

  /** Occupies the address with a member, starts it and restores the data. A failure closes it. */
  async start(
    cluster: Joining,
    seeds: readonly string[] | undefined,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    this.occupy({ cluster, close: (options) => cluster.close(options) });
    await cluster.start(seeds, signal ? { signal } : {});
    await this.restore(signal).catch(async (error) => {
      await cluster.close({});
      throw error;
    });
  }

  occupy(occupant: Occupant): void {
    this.#occupant.resolve(occupant);
  }

  /** Ends the start, by loading the previous member's data. @throws Only if the start was cancelled. */
  async restore(signal: AbortSignal | undefined): Promise<void> {
    const { logger } = this.#options;
    const { cluster } = (await this.#occupant.promise)!;
    try {
      const backup = this.#inherited?.backup;
      // Test data must not reach a cluster that has other members.
      // A member that saves its data has loaded it from the file.
      const isLoaded = this.#inherited?.isInFile && internalsOf(cluster, "reload").savesData();
      if (backup !== undefined && cluster.members.length === 1 && !isLoaded) {
        const restore = () => cluster.restore(backup.stream(), signal ? { signal } : {});
        await startStep(logger, "restoring the data of the member that it replaces", restore);
      }
    } catch (error) {
      if (signal?.aborted || (error as Error).name === "StoppedError") throw error;
      logger.warn(`the data of the replaced member is lost: ${wordOf(error)}`);
    }
    this.#inherited = undefined;
    this.#hasStarted = true;
    this.#settled.resolve();
  }

  /** Unregisters a member that has closed. If its start failed, the data stays for the next load. */
  release(): void {
    this.#occupant.resolve(undefined);
    this.#settled.resolve();
    if (this.#opened.get(this.#at) !== this.#vacate) return;
    const inherited = this.#inherited;
    if (inherited === undefined) this.#opened.delete(this.#at);
    else this.#opened.set(this.#at, () => Promise.resolve(inherited));
  }

  readonly #vacate: Vacate = async () => {
    const occupant = await this.#occupant.promise;
    if (this.hasData) await within(systemClock(), SETTLE_TIMEOUT_MS, this.#settled.promise);
    if (occupant !== undefined) replacementOf(internalsOf(occupant.cluster, "reload")).abort();
    if (occupant === undefined || !this.#hasOnlyReplicas(occupant)) {
      await occupant?.close({});
      return this.#inherited;
    }
    const { clusterName, logger } = this.#options;
    let saved: SavedData | undefined;
    let failure: unknown;
    const save = async (): Promise<void> => {
      const stream = occupant.cluster.backup({ signal: AbortSignal.timeout(BACKUP_TIMEOUT_MS) });
      const isInFile = internalsOf(occupant.cluster, "reload").savesData();
      saved = { clusterName, backup: await new Response(stream).blob(), isInFile };
    };
    const trySave = () => save().catch((error) => void (failure ??= error));
    // The second backup has the results of the running tasks, unless they outlast the close.
    await trySave();
    await occupant.close({ drain: trySave });
    if (saved === undefined) logger.warn(`cannot keep this member's data: ${wordOf(failure)}`);
    return saved;
  };

  #hasOnlyReplicas({ cluster }: Occupant): boolean {
    const { durable, persists, hasConsensus = true } = backendOf(this.#options.coordination)!;
    return this.#hasStarted && hasConsensus && !durable && !persists &&
      cluster.members.every(({ self, live }) => self || !live);
  }
}
