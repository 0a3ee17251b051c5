/**
 * Routes a call to the right member, with retries.
 *
 * @module
 */
import { isResponse } from "../../kit/pure/fetch_classes.ts";
import { ClusterError } from "../coordination/errors.ts";
import { backoffMs, outcomeOf, pause, refusedAt, rootMessageOf } from "../member/routing/retry.ts";
import type { Member, Partition } from "../coordination/view.ts";
import { misuse } from "../../kit/pure/options.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import type { PartitionId } from "../coordination/placement/partition_id.ts";
import { type ClientContext, type MemberCall, Scope, type TimedOptions } from "./scope.ts";
import { assertBoolean } from "../../kit/pure/arguments.ts";

/** Options of `client.call()`. */
export interface RouteOptions extends TimedOptions {
  /** `replica`: a random live one. `any`: the leader, and the other replicas if it fails. @default {"leader"} */
  readonly to?: "leader" | "replica" | "any";
  /** Whether a call that may have been done is repeated. @default {false} to the leader, `true` to others; with `fetch()`: for GET, HEAD and OPTIONS */
  readonly idempotent?: boolean;
  /** The maximum number of retries, 0 or more. @default {Infinity} until the time is over */
  readonly retries?: number;
}

/** As {@link outcomeOf}, for a function that may have used the plain `fetch` of Deno or Bun, which hides that it tried twice. */
export function outcomeOfAnyCall(error: unknown): ReturnType<typeof outcomeOf> {
  const mayHide = error instanceof TypeError && ("Deno" in globalThis || "Bun" in globalThis);
  const outcome = outcomeOf(error);
  return mayHide && outcome !== undefined ? "unknown" : outcome;
}

/** See `client.call()`. @param classify Maps an error of `send` to the call's outcome. */
export async function call<R>(
  context: ClientContext,
  of: string | PartitionId,
  send: MemberCall<R>,
  options: RouteOptions,
  classify: typeof outcomeOf = outcomeOfAnyCall,
): Promise<R> {
  const { cache, source, settings } = context;
  const { to = "leader", idempotent = to !== "leader", retries = Infinity } = options;
  check(to, idempotent, retries);
  const scope = new Scope(context, options);
  const failures = new Failures();
  try {
    if (settings.cacheTtlMs === 0) await scope.run(() => source.refresh());
    else source.touch?.();
    for (let rounds = 0; failures.count <= retries;) {
      const member = choose(cache.placement(of), to, failures.tried);
      if (member === undefined) {
        if (failures.tried.length === 0) failures.addUnavailable(to);
        failures.tried.length = 0;
        source.invalidate?.(failures.epoch);
        await scope.run(({ signal }) =>
          pause(backoffMs(rounds++), signal, (wake) => cache.watchers.subscribe(wake, () => {}))
        );
        continue;
      }
      try {
        const result = await scope.run(
          (attempt) => send(member, attempt),
          idempotent ? member.name : undefined,
        );
        if (!(isResponse(result) && failures.addRefusal(member, result))) return result;
      } catch (error) {
        const outcome = classify(error);
        if (outcome === undefined || scope.ended === "stopped") throw error;
        failures.add(member, error, outcome);
        if (scope.ended === "timeout" || (outcome === "unknown" && !idempotent)) break;
      }
    }
  } catch (error) {
    if (scope.ended !== "timeout") throw error;
  } finally {
    scope.dispose();
    if (failures.count > 0) source.invalidate?.(failures.epoch);
  }
  throw failures.error(cache.placement(of).id, source.problems);
}

function check(to: string, idempotent: boolean, retries: number): void {
  if (to !== "leader" && to !== "replica" && to !== "any") {
    throw new TypeError(misuse("call", "'to' must be leader, replica or any", to));
  }
  assertBoolean("call", "idempotent", idempotent);
  // `assertRange()` would exceed the size budget of the browser's bundle.
  if (retries >= 0) return;
  throw new RangeError(misuse("call", "'retries' must be a number of at least 0", shown(retries)));
}

function choose(
  { leader, replicas }: Partition,
  to: string,
  tried: readonly string[],
): Member | undefined {
  if (to === "leader") {
    return leader === undefined || tried.includes(leader.name) ? undefined : leader;
  }
  const left = replicas.filter(({ name, live }) => live && !tried.includes(name));
  return left[to === "any" ? 0 : Math.floor(Math.random() * left.length)];
}

/** What went wrong in one call. */
class Failures {
  /** The members tried since the last backoff. */
  readonly tried: string[] = [];
  readonly #lines: string[] = [];
  #reason = "timeout";
  #outcome: "not-done" | "unknown" = "not-done";
  #cause: unknown;
  count = 0;
  /** The newest view that a member reported. */
  epoch = 0;

  add({ name }: Member, error: unknown, outcome: "not-done" | "unknown"): void {
    this.count++;
    this.tried.push(name);
    this.#cause = error;
    if (outcome === "unknown") this.#outcome = outcome;
    this.#note(
      error instanceof ClusterError ? error.reason : "unreachable",
      `${name}: ${rootMessageOf(error)}`,
    );
  }

  /** @returns Whether the response rejects the request unexecuted. */
  addRefusal(member: Member, response: Response): boolean {
    const epoch = refusedAt(response);
    if (epoch === undefined) return false;
    response.body?.cancel().catch(() => {});
    this.epoch = Math.max(this.epoch, epoch);
    this.add(member, new ClusterError("refused", "it refused the key"), "not-done");
    return true;
  }

  addUnavailable(to: string): void {
    if (to === "leader") this.#note("noLeader", "it has no leader");
    else this.#note("noReplica", "all replicas are down");
  }

  error(partition: number, problems: readonly string[]): ClusterError {
    const why = listed([...this.#lines, ...problems], "; ") || "the view did not come in time";
    const done = this.#outcome === "unknown" ? "it may have been done" : "nothing was done";
    return new ClusterError(
      this.#reason,
      `Cannot finish the call to partition ${partition}, ${done}: ${why}`,
      {
        outcome: this.#outcome,
        cause: this.#cause,
      },
    );
  }

  #note(reason: string, line: string): void {
    this.#reason = reason;
    if (this.#lines.length < 8 && !this.#lines.includes(line)) this.#lines.push(line);
  }
}
