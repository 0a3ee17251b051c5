/**
 * Reads and commits the policies and pauses of queues.
 *
 * @module
 */
import { appliedByLeaders } from "../../../coordination/applied.ts";
import type { ConfigureQueue } from "../../../coordination/core/commands.ts";
import { needsMigration } from "../../../coordination/core/migration.ts";
import { configuredQueue, hasPolicy } from "../../../coordination/core/reducer/queues.ts";
import type { QueuePolicy, QueueRecord, State } from "../../../coordination/core/state.ts";
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { detached } from "../../../../kit/context.ts";
import { pause, within } from "../../../../kit/scheduling/clock_waits.ts";
import { Declaration, Declarations, type PolicyHost } from "../../../store/caller/declarations.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { reclaimerOf } from "../../../store/policies/reclaimer.ts";
import { committedVersion, MAX_POLICIES } from "../../../coordination/core/reducer/policies.ts";
import type { ComponentKey } from "../../../coordination/components.ts";
import { QUEUE_POLICIES } from "./send.ts";

const QUEUE_RECORDS: ComponentKey<Policies> = { name: "queue records" };

const CONFIGURE = "set the policy of a queue";
const RETRY_MS = 250;

type Change = Omit<ConfigureQueue, "type">;

/** The member's one instance. */
export function policiesOf(context: StoreContext): Policies {
  return context.components.get(QUEUE_RECORDS, () => new Policies(context));
}

/** A member's access to each queue's policy, and to whether the queue is paused. */
export class Policies {
  readonly declarations: Declarations<QueuePolicy>;
  readonly #context: StoreContext;
  readonly #host: PolicyHost<QueuePolicy> = {
    commit: (declaration, previous) => this.#declare(declaration, previous),
  };
  #records: State["queues"];
  #byName = new Map<string, QueueRecord>();
  /** Proposals commit in call order. */
  #lastProposal: Promise<unknown> = Promise.resolve();

  constructor(context: StoreContext) {
    this.#context = context;
    this.declarations = context.components.get(QUEUE_POLICIES, () => new Declarations(this.#host));
  }

  readonly recordOf = (queue: string): QueueRecord | undefined => {
    const { queues } = this.#context.state;
    if (queues !== this.#records) {
      this.#records = queues;
      this.#byName = new Map(queues?.map((record) => [record.name, record]));
    }
    return this.#byName.get(queue);
  };

  /** Resolves to the version of its declaration once every leader enforces a change. @throws {ClusterError} `tooLarge`, `noMajority`, `timeout` */
  async commit(action: string, change: Change, options: CallOptions): Promise<number> {
    const context = this.#context;
    return await this.#limited(action, options, async (signal) => {
      const version = await this.#propose(action, change, signal);
      await appliedByLeaders(context, signal);
      return version;
    });
  }

  /** Lets this member restore a client's policy, for one call that it makes on the client's behalf. */
  relayed(queue: string, policy: QueuePolicy, version: number): Declaration<QueuePolicy> {
    return Object.assign(new Declaration(this.#host, queue, policy), { version, isInForce: true });
  }

  /** Commits a declaration once the member has started, however long an outage lasts. */
  async #declare(
    declaration: Declaration<QueuePolicy>,
    previous: Promise<void> | undefined,
  ): Promise<number> {
    const { state, logger, calls } = this.#context;
    const { name, policy, version: declaredVersion } = declaration;
    const change = { name, policy, declaredVersion };
    const isCommitted = previous === undefined && !needsMigration(state) &&
      configuredQueue(state, { type: "configureQueue", ...change }) === this.recordOf(name);
    if (isCommitted) return this.#versionOf(change, Math.max(state.version, declaredVersion));
    const ended = new AbortController();
    try {
      return await detached(() =>
        calls.run(CONFIGURE, {}, () => this.#apply(declaration, ended.signal))
      );
    } catch (error) {
      if (error instanceof ClusterError) {
        logger.error("a queue's policy was refused", { queue: name, error });
      }
      throw error;
    } finally {
      ended.abort();
    }
  }

  async #apply(declaration: Declaration<QueuePolicy>, signal: AbortSignal): Promise<number> {
    const context = this.#context;
    const { name, policy, version: declaredVersion } = declaration;
    // A handle may declare its policy before the member has a state that it can serve from.
    await context.until((state) => !needsMigration(state), CONFIGURE, signal);
    while (declaration.policy === policy) {
      try {
        const version = await this.#propose(CONFIGURE, { name, policy, declaredVersion }, signal);
        // One unreachable leader must not hold up the calls to all others.
        await within(
          context.clock,
          context.local.timing.requestMs,
          appliedByLeaders(context, signal),
        );
        return version;
      } catch (error) {
        if (!(error instanceof ClusterError) || error.reason === "tooLarge") throw error;
        await pause(context.clock, RETRY_MS, signal);
      }
    }
    return 0; // a later declaration has taken over
  }

  /** Resolves to the version of the change's declaration. */
  async #propose(action: string, change: Change, signal: AbortSignal): Promise<number> {
    const proposal = this.#lastProposal.then(() => {
      signal.throwIfAborted();
      const command = { type: "configureQueue", ...change } as const;
      return reclaimerOf(this.#context, "queues").propose(command, signal);
    });
    this.#lastProposal = proposal.catch(() => {});
    const version = await proposal;
    if (version !== undefined) return this.#versionOf(change, version);
    // The default policy is in force without a record.
    if (change.policy !== undefined && hasPolicy(undefined, change.policy)) return 0;
    throw new ClusterError(
      "tooLarge",
      `Cannot ${action} as ${MAX_POLICIES} queues have a policy that cannot be reclaimed: see the command policies, or use fewer queues, with a 'key' for each tenant`,
    );
  }

  #versionOf({ name, policy = {}, declaredVersion }: Change, version: number): number {
    const change = { declaredVersion, isDefault: hasPolicy(undefined, policy), version };
    return committedVersion(this.#context.state, this.recordOf(name), change);
  }

  /** Runs until the caller's signal aborts, the member closes, or the timeout passes. */
  async #limited<T>(
    action: string,
    options: CallOptions,
    run: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { clock, calls, local } = this.#context;
    const ended = new AbortController();
    const late = Promise.withResolvers<never>();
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
      return await calls.run(
        action,
        options,
        () => Promise.race([run(ended.signal), late.promise]),
      );
    } finally {
      cancel();
      ended.abort();
    }
  }
}
