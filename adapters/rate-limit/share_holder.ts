/**
 * Keeps one member's grant for one limiter at its fair share, off the requests' path.
 *
 * @module
 */
import type { State } from "../../cluster/coordination/core/state.ts";
import type { Engine } from "../../cluster/coordination/engine.ts";
import { detached } from "../../kit/context.ts";
import type { StoreCalls } from "../_store_calls.ts";
import {
  currentGrants,
  fairShare,
  type Grant,
  type GrantView,
  shareOf,
  withShare,
} from "./core/grants.ts";

/** The store of all limiters' grants. */
export const GRANTS_STORE = "rate-limit:shares";

const RETRY_MS = 250;
/** While requests arrive, a member looks this often for grants that have expired or were lost. */
const CHECK_INTERVAL_MS = 5_000;

/** Options of {@link ShareHolder}. */
export interface ShareHolderOptions extends Pick<GrantView, "excess" | "retentionMs"> {
  readonly engine: Engine;
  readonly calls: StoreCalls<unknown>;
  readonly key: string;
  /** The largest number of one client's passed requests that the leader may lack. */
  readonly used: () => number;
  /** Called with the share that the member may use from now on, and again after each check. */
  readonly onShare: (share: number, session: number) => void;
}

/** Adjusts this member's grant for one limiter in the background. */
export class ShareHolder {
  readonly #options: ShareHolderOptions;
  #members: State["members"] | undefined;
  #share = 0;
  #session = 0;
  #checkDueMs = -Infinity;
  #isChecking = false;
  #isOutdated = false;
  /** An update has failed, and could still take effect after a read. */
  #mustWrite = false;
  #isReleasing = false;
  #isClosed = false;
  #cancelRetry: (() => void) | undefined;
  #onRetired: (() => void) | undefined;

  constructor(options: ShareHolderOptions) {
    this.#options = options;
  }

  get isChecking(): boolean {
    return this.#isChecking;
  }

  /** Call after each change of the state. */
  update(): void {
    const { state } = this.#options.engine;
    if (state.members !== this.#members) this.check();
  }

  /** @param nowMs Any monotonic time. */
  checkIfDue(nowMs: number): void {
    if (nowMs < this.#checkDueMs) return;
    this.#checkDueMs = nowMs + CHECK_INTERVAL_MS;
    if (!this.#isChecking) this.check();
  }

  /** Gives up the share, and returns as much of the grant as is not used. */
  release(): void {
    if (this.#isReleasing) return;
    this.#isReleasing = true;
    this.#setShare(0, this.#session);
    this.check();
  }

  /**
   * Releases the grant, and calls `onRetired` once that is stored. Another holder of this session must
   * not start earlier, or this one could remove its grant.
   */
  retire(onRetired: () => void): void {
    this.#onRetired = onRetired;
    this.release();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
  }

  /** Compares the grant with the fair share, now or after the check in progress. */
  check(): void {
    const { engine } = this.#options;
    this.#isOutdated = true;
    if (this.#isChecking || this.#isClosed || engine.state.partitions.length === 0) return;
    this.#cancelRetry?.();
    this.#members = engine.state.members;
    this.#isOutdated = false;
    this.#isChecking = true;
    detached(() =>
      void this.#revise().catch(() => false).then((isSettled) => {
        this.#isChecking = false;
        if (this.#isOutdated) this.check();
        else if (isSettled) this.#onRetired?.();
        else if (!this.#isClosed) {
          this.#cancelRetry = engine.clock.setTimer(RETRY_MS, () => this.check());
        }
      })
    );
  }

  /** Resolves to whether the member has exactly the grant that it wants. */
  async #revise(): Promise<boolean> {
    const { calls, key } = this.#options;
    const view = this.#view();
    if (view === undefined) return false;
    let stored = await calls.run((store, signal) => store.get(key, { signal }));
    const isChanged = JSON.stringify(this.#revised(stored, view)) !== JSON.stringify(stored);
    if (isChanged || this.#mustWrite) {
      this.#mustWrite = true;
      stored = await calls.run((store, signal) =>
        store.update(key, (old) => this.#revised(old, view), { signal })
      );
      this.#mustWrite = false;
    }
    const grants = currentGrants(stored, view);
    const [granted, wanted] = [shareOf(grants, view.session), this.#wanted(grants, view)];
    this.#setShare(Math.min(granted, wanted), view.session);
    return granted === wanted;
  }

  /** The share shrinks here, before the grant does. */
  #revised(stored: unknown, view: GrantView): Grant[] | undefined {
    const grants = currentGrants(stored, view);
    const [granted, wanted] = [shareOf(grants, view.session), this.#wanted(grants, view)];
    if (wanted < this.#share) this.#setShare(wanted, this.#session);
    const used = wanted < granted ? Math.min(granted, this.#options.used()) : 0;
    const revised = withShare(grants, view, Math.max(wanted, used));
    return revised.length > 0 ? revised : undefined;
  }

  #wanted(grants: readonly Grant[], view: GrantView): number {
    return this.#isReleasing ? 0 : fairShare(grants, view);
  }

  #setShare(share: number, session: number): void {
    this.#options.onShare(this.#share = share, this.#session = session);
  }

  /** `undefined` while the state does not show a session of this member. */
  #view(): GrantView | undefined {
    const { engine, excess, retentionMs } = this.#options;
    const { state: { members, version }, local: { session } } = engine;
    const sessions = members.flatMap((member) => member.session?.number ?? []);
    if (session === undefined || !sessions.includes(session)) return undefined;
    const wallMs = engine.wallMs() - engine.data.clockSkewMs;
    return { excess, retentionMs, wallMs, sessions, version, session };
  }
}
