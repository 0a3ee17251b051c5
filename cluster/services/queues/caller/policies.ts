/**
 * Reads and commits the policies and pauses of queues.
 *
 * @module
 */
import { appliedByLeaders } from "../../../coordination/applied.ts";
import type { ConfigureQueue } from "../../../coordination/core/commands.ts";
import { hasFeature, levelFor } from "../../../coordination/core/features.ts";
import {
  featureOfPolicy,
  hasPolicy,
  MAX_QUEUE_RECORDS,
  policyAt,
} from "../../../coordination/core/reducer/queues.ts";
import type { QueuePolicy, QueueRecord, State } from "../../../coordination/core/state.ts";
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import { levelOf, upgradePending } from "../../../coordination/protocol.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { detached } from "../../../../kit/context.ts";
import { pause, within } from "../../../../kit/scheduling/clock_waits.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import { warnOnce } from "../../../store/caller/arguments.ts";
import type { CallSettings } from "../../../store/caller/call.ts";
import type { ComponentKey } from "../../../coordination/components.ts";

const QUEUE_POLICIES: ComponentKey<Policies> = { name: "queue policies" };
/** What holds calls for a declared policy: a member's {@link Policies}, or a client's counterpart. */
export const POLICY_GATE: ComponentKey<Pick<Policies, "whenInForce">> = QUEUE_POLICIES;

const CONFIGURE = "set the policy of a queue";
const RETRY_MS = 250;

type Change = Omit<ConfigureQueue, "type">;
type Send<T> = () => T | Promise<T>;
/** Sends a held call, or rejects it. */
type Held = (error?: unknown) => void;

/** The member's one instance. */
export function policiesOf(context: MemberContext): Policies {
  return context.components.get(QUEUE_POLICIES, () => new Policies(context));
}

/** Calls `send` now, or in call order once the policy that this process has declared is in force. */
export function whenInForce<T>(
  { components }: Pick<MemberContext, "components">,
  queue: string,
  settings: CallSettings,
  send: () => Promise<T>,
): T | Promise<T> {
  return components.find(POLICY_GATE)?.whenInForce(queue, settings, send) ?? send();
}

/** A member's access to each queue's policy, and to whether the queue is paused. */
export class Policies {
  readonly #context: MemberContext;
  /** The last policy that this process declared for each queue. */
  readonly #declared = new Map<string, QueuePolicy>();
  /** The calls that wait for a declared policy, in call order. */
  readonly #held = new Map<string, Set<Held>>();
  /** The declared policies that were committed without `ordered`, until the upgrade. */
  readonly #partial = new Map<string, QueuePolicy>();
  #records: State["queues"];
  #byName = new Map<string, QueueRecord>();
  /** Proposals commit in call order. */
  #lastProposal: Promise<unknown> = Promise.resolve();

  constructor(context: MemberContext) {
    this.#context = context;
    context.watchers.subscribe(() => this.#completePolicies(), () => {});
  }

  readonly recordOf = (queue: string): QueueRecord | undefined => {
    const { queues } = this.#context.state;
    if (queues !== this.#records) {
      this.#records = queues;
      this.#byName = new Map(queues?.map((record) => [record.name, record]));
    }
    return this.#byName.get(queue);
  };

  /** Resolves once every leader enforces the change. @throws {ClusterError} `upgradePending`, `tooLarge`, `noMajority`, `timeout` */
  async commit(action: string, change: Change, options: CallOptions): Promise<void> {
    const context = this.#context;
    const feature = featureOfPolicy(change.policy);
    if (!hasFeature(context.state, feature)) throw upgradePending(context.state, action, feature);
    await this.#limited(action, options, "unknown", async (signal) => {
      await this.#propose(action, change, signal);
      await appliedByLeaders(context, signal);
    });
  }

  /**
   * Commits a policy as soon as the protocol level allows. A process proposes each policy once, so
   * that members with different code do not overwrite each other with every request.
   */
  declare(name: string, policy: QueuePolicy): void {
    const { state, logger, calls } = this.#context;
    if (JSON.stringify(this.#declared.get(name)) === JSON.stringify(policy)) return;
    this.#declared.set(name, policy);
    if (!this.#held.has(name)) {
      if (hasFeature(state, "queuePolicies") && hasPolicy(this.recordOf(name), policy)) {
        return this.#trim();
      }
      this.#held.set(name, new Set());
    }
    const release = (error?: unknown) => {
      if (this.#declared.get(name) !== policy) return;
      const held = this.#held.get(name);
      this.#held.delete(name);
      for (const call of held ?? []) call(error);
      this.#trim();
      if (!(error instanceof ClusterError)) return;
      this.#declared.delete(name);
      logger.error("a queue's policy was refused", { queue: name, error });
    };
    const ended = new AbortController();
    detached(() => calls.run(CONFIGURE, {}, () => this.#apply(name, policy, ended.signal)))
      .finally(() => ended.abort()).then(release, release).catch(this.#context.fail);
  }

  /** Calls `send` now, or in call order once the policy that this process has declared is in force. */
  whenInForce<T>(queue: string, settings: CallSettings, send: Send<T>): T | Promise<T> {
    const held = this.#held.get(queue);
    if (held === undefined) return send();
    if (hasFeature(this.#context.state, "queuePolicies")) return this.#hold(held, settings, send);
    warnOnce(
      this.#context,
      "queues run without their policies until all members support protocol version 3",
    );
    return send();
  }

  /** Whether {@link whenInForce} may wait. */
  holdsCalls(queue: string): boolean {
    return this.#held.has(queue);
  }

  async #hold<T>(held: Set<Held>, settings: CallSettings, send: Send<T>): Promise<T> {
    const { signal, stats, count } = settings;
    let sent: Promise<T> | undefined;
    await this.#limited(
      CONFIGURE,
      signal ? { signal } : {},
      "not-done",
      (ended) =>
        new Promise((resolve, reject) => {
          const call: Held = (error) => {
            if (error !== undefined) return reject(error);
            sent = (async () => await send())();
            sent.catch(() => {}); // awaited below
            resolve();
          };
          held.add(call);
          ended.addEventListener("abort", () => held.delete(call));
        }),
    ).catch((error) => {
      stats?.addFailure(error, count);
      throw error;
    });
    return await sent!;
  }

  /** Declares the partial policies again after the upgrade, unless others have replaced them. */
  #completePolicies(): void {
    if (this.#partial.size === 0 || !hasFeature(this.#context.state, "unorderedQueues")) return;
    for (const [name, policy] of this.#partial) {
      this.#partial.delete(name);
      const isInForce = hasPolicy(this.recordOf(name), policyAt(levelFor("queuePolicies"), policy));
      if (this.#declared.get(name) !== policy || !isInForce) continue;
      this.#declared.delete(name);
      this.declare(name, { ...policy });
    }
  }

  /** Forgets the declarations of the default policy, of which there can be any number. */
  #trim(): void {
    if (this.#declared.size <= 2 * MAX_QUEUE_RECORDS) return;
    for (const name of this.#declared.keys()) {
      if (!this.#held.has(name) && this.recordOf(name) === undefined) this.#declared.delete(name);
    }
  }

  async #apply(name: string, policy: QueuePolicy, signal: AbortSignal): Promise<void> {
    const context = this.#context;
    await context.until((state) => hasFeature(state, "queuePolicies"), CONFIGURE, signal);
    while (this.#declared.get(name) === policy) {
      try {
        const supported = policyAt(levelOf(context.state), policy);
        await this.#propose(CONFIGURE, { name, policy: supported }, signal);
        if (supported !== policy) {
          warnOnce(
            context,
            `the keys of queues stay ordered until all members support protocol version ${
              levelFor("unorderedQueues")
            }`,
          );
          trimOldest(this.#partial.set(name, policy), MAX_QUEUE_RECORDS);
          this.#completePolicies();
        }
        // One unreachable leader must not hold up the calls to all others.
        return await within(
          context.clock,
          context.local.timing.requestMs,
          appliedByLeaders(context, signal),
        );
      } catch (error) {
        if (!(error instanceof ClusterError) || error.reason === "tooLarge") throw error;
        await pause(context.clock, RETRY_MS, signal);
      }
    }
  }

  async #propose(action: string, change: Change, signal: AbortSignal): Promise<void> {
    const proposal = this.#lastProposal.then(() => {
      signal.throwIfAborted();
      return this.#context.propose({ type: "configureQueue", ...change }, signal);
    });
    this.#lastProposal = proposal.catch(() => {});
    if ((await proposal).done) return;
    throw new ClusterError(
      "tooLarge",
      `Cannot ${action} as ${MAX_QUEUE_RECORDS} queues have a policy or are paused: use fewer queues, with a 'key' for each tenant`,
    );
  }

  /** Runs until the caller's signal aborts, the member closes, or the timeout passes. */
  async #limited(
    action: string,
    options: CallOptions,
    outcome: ClusterError["outcome"],
    run: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const { clock, calls, local } = this.#context;
    const ended = new AbortController();
    const late = Promise.withResolvers<void>();
    const cancel = clock.setTimer(CALL_TIMEOUT_MS, () => {
      const [reason, cause] = local.hasQuorum
        ? ["timeout", "a leader has not confirmed it"]
        : ["noMajority", "this member cannot reach a majority"];
      const message = `Cannot ${action} within ${
        CALL_TIMEOUT_MS / 1_000
      } s as ${cause}: see cluster.health`;
      late.reject(new ClusterError(reason, message, { outcome }));
    });
    try {
      await calls.run(action, options, () => Promise.race([run(ended.signal), late.promise]));
    } finally {
      cancel();
      ended.abort();
    }
  }
}
