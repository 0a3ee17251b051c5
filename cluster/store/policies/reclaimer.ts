/**
 * Makes room for new policies by reclaiming idle ones. `reducer/policies.ts` explains the steps.
 *
 * @module
 */
import { abortable } from "@std/async";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import type { ComponentKey } from "../../coordination/components.ts";
import type { ConfigureQueue, ConfigureStore } from "../../coordination/core/commands.ts";
import { MAX_POLICIES, whyKept } from "../../coordination/core/reducer/policies.ts";
import { configuredQueue } from "../../coordination/core/reducer/queues.ts";
import { configured } from "../../coordination/core/reducer/stores.ts";
import { type PolicyKind, policyNamed, type PolicyRecord } from "../../coordination/core/state.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { restoring } from "../caller/failures.ts";
import type { StoreContext } from "../caller/member.ts";
import { survey } from "./survey.ts";

const RECLAIMERS: Readonly<Record<PolicyKind, ComponentKey<Reclaimer>>> = {
  stores: { name: "reclaimer of stores" },
  queues: { name: "reclaimer of queues" },
};
/** A reclaim takes two commits and two surveys, which this many new policies share. */
const MAX_RECLAIMED = 128;
const RETRY_MS = 250;
const RECLAIM = "reclaim policies";

/** The member's one instance for a kind. */
export function reclaimerOf(context: StoreContext, kind: PolicyKind): Reclaimer {
  return context.components.get(RECLAIMERS[kind], () => new Reclaimer(context, kind));
}

/** Commits the policies of one kind within their limit. */
export class Reclaimer {
  readonly #context: StoreContext;
  readonly #kind: PolicyKind;
  /** This member's unfinished proposals of new records. They never reject. */
  readonly #adding = new Set<Promise<unknown>>();
  #round: Promise<boolean> | undefined;

  constructor(context: StoreContext, kind: PolicyKind) {
    this.#context = context;
    this.#kind = kind;
  }

  /**
   * Commits a command, after it has made room for a new record.
   *
   * @returns The command's version, or `undefined` if no policy can be reclaimed for it.
   * @throws {ClusterError} `noLeader`, `restoring`
   */
  async propose(
    command: ConfigureStore | ConfigureQueue,
    signal?: AbortSignal,
  ): Promise<number | undefined> {
    const context = this.#context;
    for (;;) {
      const isNew = this.#addsRecord(command);
      if (isNew && this.#records.length + this.#adding.size >= MAX_POLICIES) {
        const round = this.#round ??= this.#makeRoom().finally(() => this.#round = undefined);
        if (await (signal ? abortable(round, signal) : round)) continue;
        return undefined;
      }
      const proposal = context.propose(command, signal);
      if (isNew) {
        const finish = () => void this.#adding.delete(ended);
        const ended: Promise<void> = proposal.then(finish, finish);
        this.#adding.add(ended);
      }
      const outcome = await proposal;
      if (outcome.done) return outcome.number;
      // Another member has taken the room. Only the refusal of such a declaration is not final.
      const mayRepeat = command.declaredVersion !== undefined && outcome.reason === "tooLarge";
      if (!mayRepeat) return undefined;
      await context.propose({ type: "advance", past: 0 }, signal); // makes this member's state current
    }
  }

  /** Drops those of the policies that are not in use. With `force`, only a pause keeps one permanently. */
  async reclaim(names: readonly string[], step: "mark" | "force"): Promise<void> {
    const context = this.#context, kind = this.#kind;
    await context.propose({ type: "reclaimPolicies", kind, step, names });
    for (const untilMs = context.clock.now() + CALL_TIMEOUT_MS;; await this.#pause(untilMs)) {
      const { isComplete, inUse, version, cluster } = await survey(context, kind, "drop");
      if (!isComplete) continue;
      const idle = names.filter((name) => !inUse.has(name));
      const drop = { type: "reclaimPolicies", kind, step: "drop", names: idle } as const;
      if ((await context.propose({ ...drop, surveyedVersion: version, cluster })).done) return;
    }
  }

  get #records(): readonly PolicyRecord[] {
    return this.#context.state[this.#kind] ?? [];
  }

  #addsRecord(command: ConfigureStore | ConfigureQueue): boolean {
    const { state } = this.#context;
    if (policyNamed(state, this.#kind, command.name) !== undefined) return false;
    const record = command.type === "configureStore"
      ? configured(state, command)
      : configuredQueue(state, command);
    return record !== undefined;
  }

  /** Resolves to whether there is room. */
  async #makeRoom(): Promise<boolean> {
    const context = this.#context;
    const hasRoom = () => this.#records.length < MAX_POLICIES;
    await Promise.all(this.#adding);
    for (const untilMs = context.clock.now() + CALL_TIMEOUT_MS;; await this.#pause(untilMs)) {
      if (hasRoom()) return true;
      const { inUse, usedVersions } = await survey(context, this.#kind, "rank");
      if (hasRoom()) return true;
      const lastUseOf = ({ name, declaredVersion }: PolicyRecord) =>
        Math.max(declaredVersion!, usedVersions.get(name) ?? Infinity);
      const idle = this.#records.filter((one) => whyKept(one) === undefined && !inUse.has(one.name))
        .sort((a, b) => Math.sign(lastUseOf(a) - lastUseOf(b)) || 0);
      if (idle.length === 0) return false;
      // The newer half stays, as those may be about to get their first write.
      const count = Math.min(MAX_RECLAIMED, Math.ceil(idle.length / 2));
      await this.reclaim(idle.slice(0, count).map(({ name }) => name), "mark");
      if (hasRoom()) return true;
    }
  }

  async #pause(untilMs: number): Promise<void> {
    const { clock, calls, state } = this.#context;
    if (state.restore !== undefined) throw restoring(RECLAIM);
    if (clock.now() >= untilMs) {
      throw new ClusterError(
        "noLeader",
        `Cannot ${RECLAIM} as not all leaders have confirmed that they are unused: see cluster.health`,
      );
    }
    await calls.run(RECLAIM, {}, (signal) => pause(clock, RETRY_MS, signal));
  }
}
