/**
 * A member remembers the latest grant of each name, to repeat its outcome and to never start it
 * twice. Once the name is disposed of and its work has ended, a watermark takes over: the member
 * declines every unknown grant up to the highest that it has forgotten. The tokens of a partition's
 * singletons, and those of its jobs, form one sequence each, so a grant that is declined needlessly
 * returns with a token above the watermark.
 *
 * @module
 */
import type { MemberContext } from "../../../coordination/member_context.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import { compareGrants, type RunGrant, type SingletonGrant } from "../core/grant.ts";
import type { SessionRpc } from "./session_rpc.ts";

const CHECK_INTERVAL_MS = 1_000;
const MAX_CHECKS_PER_INTERVAL = 2_000;

/** Options of {@link RetiredGrants}. */
export interface RetiredGrantsOptions {
  readonly context: MemberContext;
  readonly sessions: SessionRpc;
  /** Aborts when the member has closed. */
  readonly signal: AbortSignal;
}

interface Retired {
  readonly partition: number;
  readonly grant: SingletonGrant | RunGrant;
  /** Deletes the member's record of the grant. */
  readonly forget: () => void;
}

/** Decides when the last grant of a disposed job or singleton may be forgotten. */
export class RetiredGrants {
  readonly #options: RetiredGrantsOptions;
  /** The highest forgotten grant of each session, partition and kind. */
  readonly #watermarks = new Map<number, Map<string, Retired["grant"]>>();
  /** The runs whose outcome a leader may still ask for, by the name of their job. */
  readonly #runs = new Map<string, Retired>();
  #isChecking = false;

  constructor(options: RetiredGrantsOptions) {
    this.#options = options;
  }

  /** Whether a grant may be one that was forgotten. */
  covers(partition: number, grant: Retired["grant"]): boolean {
    const watermark = this.#watermarks.get(grant.session)?.get(`${partition} ${grant.kind}`);
    return watermark !== undefined && compareGrants(grant, watermark) <= 0;
  }

  /** Forgets a singleton's grant now. A declined run would be repeated, so a run waits until its end is committed. */
  add(retired: Retired): void {
    if (retired.grant.kind === "duty") return this.#forget(retired);
    this.#runs.set(retired.grant.name, retired);
    if (!this.#isChecking) this.#checkRuns().catch(this.#options.context.fail);
  }

  /** Keeps the last run of a job that is declared again. */
  keepRun(name: string): void {
    this.#runs.delete(name);
  }

  async #checkRuns(): Promise<void> {
    const { context, signal } = this.#options;
    this.#isChecking = true;
    while (this.#runs.size > 0) {
      await pauseAtMost(context.clock, CHECK_INTERVAL_MS, signal);
      if (signal.aborted) return;
      const batch = [...this.#runs.values().take(MAX_CHECKS_PER_INTERVAL)];
      await Promise.all(batch.map((run) => this.#checkRun(run)));
    }
    this.#isChecking = false;
  }

  async #checkRun(run: Retired): Promise<void> {
    const { name } = run.grant;
    const mayForget = await this.#mayForget(run);
    if (this.#runs.get(name) !== run) return;
    this.#runs.delete(name);
    if (mayForget) this.#forget(run);
    else this.#runs.set(name, run); // it now follows those that were not in this batch
  }

  async #mayForget({ partition, grant: { session, name } }: Retired): Promise<boolean> {
    const { context: { state }, sessions } = this.#options;
    const leader = state.partitions[partition]?.leader;
    if (leader === undefined) return false;
    const request = { type: "reliesOn", partition, epoch: leader.epoch, session, name } as const;
    return await sessions.send<boolean>(leader.session, request) === false;
  }

  #forget({ partition, grant, forget }: Retired): void {
    const { context, sessions } = this.#options;
    if (!this.covers(partition, grant)) {
      const watermarks = this.#watermarks.get(grant.session) ?? new Map();
      this.#watermarks.set(grant.session, watermarks.set(`${partition} ${grant.kind}`, grant));
    }
    for (const session of this.#watermarks.keys()) {
      if (session !== context.local.session && sessions.hasEnded(session)) {
        this.#watermarks.delete(session);
      }
    }
    forget();
  }
}
