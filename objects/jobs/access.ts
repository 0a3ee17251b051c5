/**
 * The way from a `Cluster` to its {@link Participant}, with the checks that all public functions share.
 *
 * @module
 */
import type { Cluster } from "../../cluster/cluster.ts";
import { type Internals, internalsOf } from "../../cluster/internals.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { misuse } from "../../kit/pure/options.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { Declaration } from "../../jobs/core/declarations.ts";
import { jobServiceOf } from "../../jobs/job_service.ts";
import { full, type LeaderRequest, PATIENCE_MS, unanswered } from "../../jobs/messages.ts";
import { keyOf, type Work } from "../../jobs/runner.ts";

const MOST_NAME = 512;

/** The inside of a member that can have locks, duties and jobs. */
export function enter(cluster: Cluster, action: string): Internals {
  const internals = internalsOf(cluster, action);
  internals.assertConsensus(action);
  return internals;
}

export function assertName(action: string, name: string): void {
  if (typeof name === "string" && name !== "" && name.length <= MOST_NAME && name.isWellFormed()) {
    return;
  }
  const rule = `its name must be a text of 1 to ${MOST_NAME} whole characters`;
  throw new TypeError(misuse(action, rule, String(name).slice(0, 80)));
}

export function assertFunction(action: string, parameter: string, value: unknown): void {
  if (typeof value === "function") return;
  throw new TypeError(misuse(action, `'${parameter}' must be a function`, value));
}

const declaredNames = (): Set<string> => new Set();

/** Declares a job or a duty, now or as soon as the member has started. */
export function declare(
  cluster: Cluster,
  action: string,
  declaration: Declaration,
  work: Work,
): Disposable {
  const { onStart: withEngine, running, part } = enter(cluster, action);
  const { name } = declaration;
  assertName(action, name);
  try {
    running(action);
  } catch (error) {
    if (error instanceof StoppedError) throw error;
  }
  const names = part("job names", declaredNames);
  if (names.has(keyOf(declaration))) {
    throw new Error(misuse(action, "this member must not have one of that name already", name));
  }
  names.add(keyOf(declaration));
  let isDisposed = false;
  let withdraw = () => {};
  withEngine((context) => {
    const participant = jobServiceOf(context);
    context.until(({ partitions }) => partitions.length > 0, action).then(() => {
      if (!isDisposed) withdraw = participant.declare(cluster.partition(name), declaration, work);
    }, () => {}); // it has closed before
  });
  return Object.freeze({
    [Symbol.dispose]() {
      if (isDisposed) return;
      isDisposed = true;
      names.delete(keyOf(declaration));
      withdraw();
    },
  });
}

/** Asks the leader of a name. @throws {ClusterError} `noMajority`, `full` */
export async function askAbout<T>(
  cluster: Cluster,
  action: string,
  request: Extract<LeaderRequest, { readonly name: string }>,
  { patienceMs = PATIENCE_MS, ...options }: CallOptions & { readonly patienceMs?: number },
): Promise<T> {
  const { running, waiting } = enter(cluster, action);
  const context = running(action);
  const partition = cluster.partition(request.name);
  const answer = await waiting(context.calls.run(
    action,
    options,
    (signal) => jobServiceOf(context).askLeader<T>(partition, request, { patienceMs, signal }),
  ));
  if (answer === null) throw unanswered(action, request.name);
  if (answer === "full") throw full(action, request.name);
  return answer;
}
