/**
 * A member's identity and latest state. With persistence, the cluster survives data loss in etcd
 * even while all members are stopped.
 *
 * @module
 */
import { type MemberId, memberId, NO_STATE, type State } from "../core/state.ts";
import type { Belongs } from "../controller/session.ts";
import type { MemberIdentity } from "../storage/member_storage.ts";
import { rootOf } from "./core/history.ts";
import { isState, sharing } from "./document.ts";
import type { EtcdStrategyOptions } from "./strategy_options.ts";

type Kept = MemberIdentity & { readonly state?: State };

/** Minimum interval between writes to the directory. */
const KEEP_EVERY_MS = 1_000;

/** One member's identity and cached state. */
export class Knowledge implements Belongs {
  readonly #options: EtcdStrategyOptions;
  readonly #left: () => void;
  #life: number;
  #state: State = NO_STATE;
  #group: Belongs["group"];
  #seen = false;
  #keeping: Promise<unknown> = Promise.resolve();
  #cancelKeeping: (() => void) | undefined;

  /** @param left Called when the session must be discarded. */
  constructor(options: EtcdStrategyOptions, left: () => void) {
    this.#options = options;
    this.#left = left;
    this.#life = Math.floor(options.wallMs());
  }

  get member(): MemberId {
    return memberId(this.#options.name, this.#life);
  }

  get state(): State {
    return this.#state;
  }

  get group(): Belongs["group"] {
    return this.#group;
  }

  /** Whether the state came from etcd, and not just from the directory. */
  get seen(): boolean {
    return this.#seen;
  }

  /** Loads what the previous process saved. @throws {Error} When the directory cannot be used. */
  async wake(): Promise<void> {
    const opening = this.#options.stores?.open();
    this.#keeping = Promise.allSettled([opening]);
    const kept: Kept | undefined = await opening;
    if (kept === undefined) return;
    if (!isState(kept.state)) {
      throw new Error(
        `Cannot use 'dir' as its member.json ${
          kept.state === undefined ? "was written with raft()" : "is damaged"
        }: give etcd() an empty directory`,
      );
    }
    this.#life = kept.life;
    this.#state = sharing(kept.state);
  }

  /** Adopts a state from etcd. */
  adopt(state: State): void {
    const { stores, clock, changed, logger } = this.#options;
    const before = this.#state;
    if (this.#seen && state.version === before.version) return;
    this.#seen = true;
    this.#state = sharing(state, before);
    if (before.cluster !== "" && state.cluster !== before.cluster) {
      if (rootOf(state.cluster) !== rootOf(before.cluster)) {
        logger.warn(
          "gives up the cluster that it joined, and its data: etcd had lost an older one",
        );
        this.outlive(this.#life);
      }
      this.#leave();
    }
    changed(this.#state);
    if (stores === undefined || this.#group === undefined) return;
    this.#cancelKeeping ??= clock.setTimer(KEEP_EVERY_MS, () => void this.#keepOrWarn());
  }

  async enter(cluster: string): Promise<void> {
    await this.#keep();
    if (cluster !== this.#state.cluster) return; // the join is retried
    this.#group = { cluster };
    this.#options.logger.info("joined a cluster", { cluster });
  }

  outlive(life: number): void {
    this.#life = Math.max(Math.floor(this.#options.wallMs()), life + 1);
  }

  forget(cluster: string): Promise<void> {
    this.#options.logger.warn("this member was taken out; it joins again", { cluster });
    this.outlive(this.#life);
    this.#leave();
    return Promise.resolve();
  }

  async close(): Promise<void> {
    if (this.#cancelKeeping !== undefined) await this.#keepOrWarn();
    await this.#keeping;
    await this.#options.stores?.close();
  }

  #leave(): void {
    this.#group = undefined;
    this.#left();
  }

  #keepOrWarn(): Promise<void> {
    return this.#keep().catch((error) =>
      this.#options.logger.warn("member.json was not written", { error })
    );
  }

  #keep(): Promise<void> {
    const { stores, name, clusterName } = this.#options;
    this.#cancelKeeping?.();
    this.#cancelKeeping = undefined;
    const done = this.#keeping.then(() => {
      const state = this.#state;
      // `only` prevents raft() from bootstrapping a cluster over this directory's data.
      const kept: Kept = { name, clusterName, life: this.#life, only: state.cluster, state };
      return stores?.remember(kept);
    });
    this.#keeping = done.catch(() => {});
    return done;
  }
}
