/**
 * A member's identity and latest state. With persistence, the cluster survives data loss in the service
 * even while all members are stopped.
 *
 * @module
 */
import { type MemberId, memberId, NO_STATE, type State } from "../core/state.ts";
import { MemberName } from "../controller/member_name.ts";
import { isNameOfDirectory } from "../core/replicas/displaced.ts";
import type { Membership } from "../controller/renewal.ts";
import { warnIfRepaired } from "../storage/damage.ts";
import type { MemberIdentity } from "../storage/member_storage.ts";
import { lineageOf } from "../core/bootstrap/hello.ts";
import { isState, shareUnchanged } from "./document.ts";
import type { ExternalStrategyOptions } from "./strategy_options.ts";
import { levelOf } from "../core/levels.ts";

type Saved = MemberIdentity & { readonly state?: State };

/** Minimum interval between writes to the directory. */
const SAVE_INTERVAL_MS = 1_000;

/** One member's identity and cached state. */
export class LocalState implements Membership {
  readonly name: MemberName;
  readonly #options: ExternalStrategyOptions;
  readonly #left: () => void;
  #incarnation: number;
  /** The first incarnation that was saved in the directory. */
  #origin: number | undefined;
  #state: State = NO_STATE;
  #group: Membership["group"];
  #seen = false;
  #hasJoined = false;
  /** What the directory has. */
  #saved: Saved | undefined;
  #saving: Promise<unknown> = Promise.resolve();
  #cancelSave: (() => void) | undefined;

  /** @param left Called when the session must be discarded. */
  constructor(options: ExternalStrategyOptions, left: () => void) {
    this.#options = options;
    this.name = new MemberName(options);
    this.#left = left;
    this.#incarnation = Math.floor(options.wallMs());
  }

  get member(): MemberId {
    return memberId(this.name.value, this.#incarnation);
  }

  get origin(): number | undefined {
    return this.#origin === this.#incarnation ? undefined : this.#origin;
  }

  get homeCluster(): string | undefined {
    return this.#state.cluster === "" ? undefined : this.#state.cluster;
  }

  get state(): State {
    return this.#state;
  }

  get group(): Membership["group"] {
    return this.#group;
  }

  /** Whether the state came from the service, and not just from the directory. */
  get seen(): boolean {
    return this.#seen;
  }

  /** Whether a controller has ever admitted this process. */
  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /** Loads what the previous process saved. @throws {Error} When the directory cannot be used. */
  async load(): Promise<void> {
    const opening = this.#options.stores?.open();
    this.#saving = Promise.allSettled([opening]);
    const kept: Saved | undefined = await opening;
    if (kept === undefined) return;
    if (!isState(kept.state)) {
      throw new Error(
        `Cannot use 'dir' as its member.json ${
          kept.state === undefined ? "was written with raft()" : "is damaged"
        }: give ${this.#options.keyValue.service.strategy}() an empty directory`,
      );
    }
    warnIfRepaired(this.#options.stores!, this.#options.logger);
    this.#saved = kept;
    this.name.keep(kept.name);
    this.#incarnation = kept.incarnation;
    this.#origin = kept.origin ?? kept.incarnation;
    this.#state = shareUnchanged(kept.state);
  }

  /** Adopts a state from the service. */
  adopt(state: State): void {
    const { stores, clock, changed, logger, keyValue, profile } = this.#options;
    const before = this.#state;
    if (this.#seen && state.version === before.version) return;
    this.#seen = true;
    this.#state = shareUnchanged(state, before);
    if (before.cluster !== "" && state.cluster !== before.cluster) {
      if (lineageOf(state.cluster) !== lineageOf(before.cluster)) {
        logger.warn(
          `gives up the cluster that it joined, and its data: ${keyValue.service.name} had lost an older one`,
        );
        this.advanceIncarnation(this.#incarnation);
      }
      this.#leave();
    }
    // The controller key must have the final name, and this process may take the key before it joins.
    if (this.name.isProvisional && isNameOfDirectory(state, this.member, profile())) {
      this.name.addSuffix();
    }
    changed(this.#state);
    if (stores === undefined || this.#group === undefined) return;
    this.#cancelSave ??= clock.setTimer(SAVE_INTERVAL_MS, () => void this.#saveOrWarn());
  }

  async enter(cluster: string): Promise<void> {
    // A member that the directory already records can serve reads from a full disk.
    await (this.#isRecorded(cluster) ? this.#saveOrWarn() : this.#save().catch(throwUnsaved));
    if (cluster !== this.#state.cluster) return; // the join is retried
    this.#group = { cluster };
    this.#hasJoined = true;
    this.#options.logger.info("joined a cluster", { cluster });
  }

  advanceIncarnation(incarnation: number): void {
    this.#incarnation = Math.max(Math.floor(this.#options.wallMs()), incarnation + 1);
  }

  forget(cluster: string): Promise<void> {
    this.#options.logger.warn("this member was evicted and is rejoining", { cluster });
    this.advanceIncarnation(this.#incarnation);
    this.#leave();
    return Promise.resolve();
  }

  async close(): Promise<void> {
    if (this.#cancelSave !== undefined) await this.#saveOrWarn();
    await this.#saving;
    await this.#options.stores?.close();
  }

  #isRecorded(cluster: string): boolean {
    const { name, incarnation, state } = this.#saved ?? {};
    return name === this.name.value && incarnation === this.#incarnation &&
      state?.cluster === cluster;
  }

  #leave(): void {
    this.#group = undefined;
    this.#left();
  }

  #saveOrWarn(): Promise<void> {
    return this.#save().catch((error) =>
      this.#options.logger.warn("member.json was not written", { error })
    );
  }

  #save(): Promise<void> {
    const { stores, clusterName } = this.#options;
    this.#cancelSave?.();
    this.#cancelSave = undefined;
    const done = this.#saving.then(async () => {
      const state = this.#state;
      if (stores !== undefined) this.#origin ??= this.#incarnation;
      await stores?.requireLevel?.(levelOf(state));
      // `formerCluster` prevents raft() from bootstrapping a cluster over this directory's data.
      const kept: Saved = {
        name: this.name.value,
        clusterName,
        incarnation: this.#incarnation,
        ...(this.origin !== undefined && { origin: this.origin }),
        formerCluster: state.cluster,
        state,
      };
      await stores?.save(kept);
      this.#saved = kept;
    });
    this.#saving = done.catch(() => {});
    return done;
  }
}

/** The system error code stays, as it makes a start fail instead of trying again. */
function throwUnsaved(cause: Error & { readonly code?: string }): never {
  if (cause.code === undefined) throw cause;
  const message =
    `Cannot join as a new member must write member.json to 'dir': ${cause.message}. Free space on that disk, or repair it`;
  throw Object.assign(new Error(message, { cause }), { code: cause.code });
}
