/**
 * Leads from a `Cluster` to its job service, with the checks that all public functions share.
 *
 * @module
 */
import type { Cluster } from "../../../cluster.ts";
import { assertNotClosed, type Internals, internalsOf } from "../../../member/internals.ts";
import { redeclare } from "../../../member/handles/redeclarations.ts";
import { CALL_TIMEOUT_MS } from "../../../coordination/core/timing.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { misuse } from "../../../../kit/pure/options.ts";
import type { Declaration } from "../core/declarations.ts";
import { assertName } from "../core/names.ts";
import { fullError, type LeaderRequest, leaderTimeoutError } from "../messages.ts";
import { keyOf, type Work } from "../engine/runner.ts";
import { JOB_CALLS } from "../engine/endpoint.ts";
import { untilAborted } from "../../../../kit/scheduling/clock_waits.ts";
import type { Engine } from "../../../coordination/engine.ts";

/** The internals of a member. @throws {ClusterError} `noAgreement` without consensus. */
export function consensusInternals(cluster: Cluster, action: string): Internals {
  const internals = internalsOf(cluster, action);
  internals.assertConsensus(action);
  return internals;
}

const declaredNames = (): Set<string> => new Set();

/** A grant can end on its way here, while it waits for its turn, or before the engine's thread knows. */
function runOf(engine: Engine, { run }: Work, disposed: AbortSignal): Work["run"] {
  return async (held, grant) => {
    const { signal } = held;
    await engine.pacer.start();
    if (disposed.aborted || signal.aborted || engine.isRevoked(held)) return "declined";
    const isSingleton = grant.kind !== "job";
    const revoke = (): void => engine.revoke(held);
    if (isSingleton) disposed.addEventListener("abort", revoke);
    try {
      await run(held, grant);
      if (isSingleton) await untilAborted(signal);
      signal.throwIfAborted();
    } catch (error) {
      if (!(isSingleton && disposed.aborted && error === signal.reason)) throw error;
    } finally {
      disposed.removeEventListener("abort", revoke);
    }
  };
}

/** Declares a job or singleton, now or as soon as the member has started. */
export function declare(
  cluster: Cluster,
  action: string,
  declaration: Declaration,
  work: Work,
): Disposable {
  const internals = consensusInternals(cluster, action);
  const { onStart, part } = internals;
  const { name } = declaration;
  assertName(action, name);
  assertNotClosed(internals, action);
  const names = part("job names", declaredNames);
  const onReload = redeclare(internals, `job ${keyOf(declaration)}`);
  if (names.has(keyOf(declaration))) {
    throw new Error(misuse(action, "this member must not have one of that name already", name));
  }
  names.add(keyOf(declaration));
  const disposed = new AbortController();
  const { signal } = disposed;

  onStart((context) => {
    const jobs = context.connect(JOB_CALLS);
    const run = runOf(context, work, signal);
    context.until(({ partitions }) => partitions.length > 0, action).then(() =>
      jobs.declare(cluster.partition(name), declaration, run, { signal, timeoutMs: work.timeoutMs })
    ).catch(() => {}); // the member closed first
  });
  const dispose = (): void => {
    if (signal.aborted) return;
    names.delete(keyOf(declaration));
    disposed.abort();
  };
  onReload(dispose);
  return Object.freeze({ [Symbol.dispose]: dispose });
}

/** Sends a request to the leader of a name. @throws {ClusterError} `noMajority`, `full` */
export async function requestLeaderOf<T>(
  cluster: Cluster,
  action: string,
  request: Extract<LeaderRequest, { readonly name: string }>,
  { timeoutMs = CALL_TIMEOUT_MS, ...options }: CallOptions & { readonly timeoutMs?: number },
): Promise<T> {
  const { running, waiting, early } = consensusInternals(cluster, action);
  if (early.isHolding) await early.hold(() => {}, options);
  const context = running(action);
  const partition = cluster.partition(request.name);
  const requested = context.calls.run(
    action,
    options,
    (signal) =>
      context.connect(JOB_CALLS).requestLeader<T>(partition, request, { timeoutMs, signal }),
  );
  const response = await waiting(context.pacer.pace(requested, options.signal));
  if (response === null) {
    throw leaderTimeoutError(action, request.name, { state: context.state, partition });
  }
  if (response === "full") throw fullError(action, request.name);
  return response;
}
