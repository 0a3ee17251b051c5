/**
 * The policies that one member or client has declared for its stores or its queues. Calls wait here
 * until their policy is in force.
 *
 * @module
 */
import { abortable } from "@std/async";
import { MAX_POLICIES } from "../../coordination/core/reducer/policies.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { ComponentKey } from "../../coordination/components.ts";
import type { StorePolicyOptions } from "./arguments.ts";

/** The refusal of a store's policy, if all are in use. */
export function noRoomForPolicy(): ClusterError {
  return new ClusterError(
    "tooLarge",
    `Cannot configure a store as ${MAX_POLICIES} stores have a policy that cannot be reclaimed: see the command policies, or use key prefixes in fewer stores`,
  );
}

/** A store's policy as the user has given it. */
export type DeclaredPolicy = {
  readonly [Name in keyof StorePolicyOptions]?: StorePolicyOptions[Name] | undefined;
};

/** The declarations of a member's or client's stores. */
export const STORE_POLICIES: ComponentKey<Declarations<DeclaredPolicy>> = {
  name: "store policies",
};

/** `persist` alone leaves a store's limits as they are, so the process must still be able to restore them. */
export function withEarlierLimits(policy: DeclaredPolicy, earlier: DeclaredPolicy): DeclaredPolicy {
  const { evict, maxBytes, persist } = policy;
  return (evict ?? maxBytes) === undefined ? { ...earlier, persist } : policy;
}

/** What differs between members and clients, and between stores and queues. */
export interface PolicyHost<Policy> {
  /**
   * Commits a declaration's current policy, or restores it if it has a version.
   *
   * @returns Its version.
   * @param previous The unfinished commit of the policy that this one replaces. It never rejects.
   */
  commit(declaration: Declaration<Policy>, previous: Promise<void> | undefined): Promise<number>;
  /** Completes a policy that replaces only a part of the earlier one. */
  merge?(policy: Policy, earlier: Policy): Policy;
}

/** Sends a call that has waited, or rejects it with the error. */
type Resume = (error?: unknown) => void;

/** The policy that this process has last declared under one name. */
export class Declaration<Policy = unknown> {
  readonly name: string;
  policy: Policy;
  /** The version that orders it among the declarations of all processes. It is 0 before its commit, and if writes need no record. */
  version: number = 0;
  /** The calls that wait for the policy, in call order. */
  readonly waiting: Map<object, Resume> = new Map();
  isInForce: boolean = false;
  readonly #host: PolicyHost<Policy>;
  #commit: Promise<void> | undefined;

  constructor(host: PolicyHost<Policy>, name: string, policy: Policy) {
    this.#host = host;
    this.name = name;
    this.policy = policy;
  }

  /** Commits a policy, even if it equals the last. */
  replace(policy: Policy): void {
    this.policy = policy;
    this.version = 0;
    this.#start();
  }

  /** Commits the policy again, since a leader lacks it. A policy that was declared later stays. */
  restore(): void {
    if (this.isInForce) this.#start();
  }

  /** Repeats a commit that has failed. */
  retry(): void {
    if (!this.isInForce && this.#commit === undefined) this.#start();
  }

  /** Returns whether a call must wait. If so, `resume` is called when the commit has ended. */
  holds(call: object, resume: Resume): boolean {
    if (this.isInForce) return false;
    this.waiting.set(call, resume);
    this.retry();
    return true;
  }

  #start(): void {
    const settle = (version: number, error?: unknown): void => {
      if (this.#commit !== commit) return;
      this.#commit = undefined;
      this.version = version;
      this.isInForce = error === undefined;
      const waiting = [...this.waiting.values()];
      this.waiting.clear();
      for (const resume of waiting) resume(error);
    };
    this.isInForce = false;
    const commit: Promise<void> = this.#host.commit(this, this.#commit)
      .then(settle, (error) => settle(this.version, error));
    this.#commit = commit;
  }
}

/** The declarations of one kind, by name. `policy_handle.ts` bounds their number. */
export class Declarations<Policy> {
  readonly all: Map<string, Declaration<Policy>> = new Map();
  readonly #host: PolicyHost<Policy>;

  constructor(host: PolicyHost<Policy>) {
    this.#host = host;
  }

  /** A process commits each policy once, so that processes with different code do not overwrite each other with every request. */
  declare(name: string, policy: Policy): void {
    const known = this.all.get(name);
    if (known !== undefined) policy = this.#host.merge?.(policy, known.policy) ?? policy;
    if (JSON.stringify(known?.policy) === JSON.stringify(policy)) return known!.retry();
    const declaration = known ?? new Declaration(this.#host, name, policy);
    this.all.set(name, declaration);
    declaration.replace(policy);
  }

  /** Makes a request that is no operation, once the name's policy is in force. Rejects if that fails. */
  whenInForce<T>(
    name: string,
    { signal }: { readonly signal?: AbortSignal | undefined },
    send: () => Promise<T>,
  ): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const resume: Resume = (error) => {
      if (error !== undefined) reject(failedPolicy(error, "not-done"));
      else if (!signal?.aborted) resolve((async () => await send())());
    };
    if (!this.all.get(name)?.holds(promise, resume)) return send();
    promise.catch(() => {}); // after an abort
    return signal ? abortable(promise, signal) : promise;
  }
}

/** The error of a call whose policy was not committed. Its outcome is the call's, whatever became of the policy. */
export function failedPolicy(cause: unknown, outcome: ClusterError["outcome"]): unknown {
  if (!(cause instanceof ClusterError) || cause.outcome === outcome) return cause;
  const message = `Cannot make the call as the commit of its policy has failed. ${cause.message}`;
  return new ClusterError(cause.reason, message, { cause, outcome });
}
