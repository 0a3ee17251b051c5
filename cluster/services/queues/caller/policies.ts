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
import { warnOnce } from "../../../store/caller/arguments.ts";
import { type Declaration, Declarations } from "../../../store/caller/declarations.ts";
import type { ComponentKey } from "../../../coordination/components.ts";
import { QUEUE_POLICIES } from "./send.ts";

const QUEUE_RECORDS: ComponentKey<Policies> = { name: "queue records" };

const CONFIGURE = "set the policy of a queue";
const RETRY_MS = 250;

type Change = Omit<ConfigureQueue, "type">;

/** The member's one instance. */
export function policiesOf(context: MemberContext): Policies {
  return context.components.get(QUEUE_RECORDS, () => new Policies(context));
}

/** A member's access to each queue's policy, and to whether the queue is paused. */
export class Policies {
  readonly declarations: Declarations<QueuePolicy>;
  readonly #context: MemberContext;
  #records: State["queues"];
  #byName = new Map<string, QueueRecord>();
  /** Proposals commit in call order. */
  #lastProposal: Promise<unknown> = Promise.resolve();

  constructor(context: MemberContext) {
    this.#context = context;
    this.declarations = context.components.get(QUEUE_POLICIES, () =>
      new Declarations({
        commit: (declaration, previous) => this.#declare(declaration, previous),
        holdsCalls: () => this.#holdsCalls(),
      }));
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
    await this.#limited(action, options, async (signal) => {
      await this.#propose(action, change, signal);
      await appliedByLeaders(context, signal);
    });
  }

  #holdsCalls(): boolean {
    if (hasFeature(this.#context.state, "queuePolicies")) return true;
    warnOnce(
      this.#context,
      "queues run without their policies until all members support protocol version 3",
    );
    return false;
  }

  /** Commits a declaration as soon as the protocol level allows, however long an outage lasts. */
  async #declare(
    declaration: Declaration<QueuePolicy>,
    previous: Promise<void> | undefined,
  ): Promise<void> {
    const { state, logger, calls } = this.#context;
    const { name, policy } = declaration;
    const isCommitted = hasFeature(state, "queuePolicies") &&
      hasPolicy(this.recordOf(name), policy);
    if (isCommitted && previous === undefined) return;
    const ended = new AbortController();
    try {
      await detached(() => calls.run(CONFIGURE, {}, () => this.#apply(declaration, ended.signal)));
    } catch (error) {
      if (error instanceof ClusterError) {
        logger.error("a queue's policy was refused", { queue: name, error });
      }
      throw error;
    } finally {
      ended.abort();
    }
  }

  async #apply(declaration: Declaration<QueuePolicy>, signal: AbortSignal): Promise<void> {
    const context = this.#context;
    const { name, policy } = declaration;
    await context.until((state) => hasFeature(state, "queuePolicies"), CONFIGURE, signal);
    while (declaration.policy === policy) {
      try {
        const supported = policyAt(levelOf(context.state), policy);
        await this.#propose(CONFIGURE, { name, policy: supported }, signal);
        // The member may close first.
        if (supported !== policy) this.#complete(declaration, policy, supported).catch(() => {});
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

  /** Declares a policy again after the upgrade that `ordered` needs, unless another has replaced it. */
  async #complete(
    declaration: Declaration<QueuePolicy>,
    policy: QueuePolicy,
    committed: QueuePolicy,
  ): Promise<void> {
    const level = levelFor("unorderedQueues");
    warnOnce(
      this.#context,
      `the keys of queues stay ordered until all members support protocol version ${level}`,
    );
    await this.#context.until((state) => hasFeature(state, "unorderedQueues"), CONFIGURE);
    const isInForce = hasPolicy(this.recordOf(declaration.name), committed);
    if (isInForce && declaration.policy === policy) declaration.replace({ ...policy });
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
      late.reject(new ClusterError(reason, message, { outcome: "unknown" }));
    });
    try {
      await calls.run(action, options, () => Promise.race([run(ended.signal), late.promise]));
    } finally {
      cancel();
      ended.abort();
    }
  }
}
