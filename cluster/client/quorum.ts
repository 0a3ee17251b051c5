/**
 * Quorum calls to the replicas of a key.
 *
 * @module
 */
import { isResponse } from "../../kit/pure/fetch_classes.ts";
import { ClusterError } from "../coordination/errors.ts";
import { refusedAt, rootMessageOf } from "../member/routing/retry.ts";
import type { Member } from "../coordination/view.ts";
import { assertInteger } from "../../kit/pure/options.ts";
import type { PartitionId } from "../coordination/placement/partition_id.ts";
import { type ClientContext, type MemberCall, Scope, type TimedOptions } from "./scope.ts";

/** Options of `client.quorum()`. */
export interface QuorumOptions extends TimedOptions {
  /** How many must answer: 1 to 8. @default {undefined} more than half of `replicas` and `adding` */
  readonly needed?: number;
}

/** A call to one member that succeeded. */
export interface MemberAnswer<R> {
  /** Marks a success. */
  readonly ok: true;
  /** The member that was called. */
  readonly member: Member;
  /** What the call returned. */
  readonly value: R;
}

/** A call to one member that threw, was late, or gave a `Response` that is not `ok`. */
export interface MemberFailure {
  /** Marks a failure. */
  readonly ok: false;
  /** The member that was called. */
  readonly member: Member;
  /** The cause of the failure. */
  readonly error: unknown;
}

/** The result of a successful quorum call. Frozen. */
export interface Quorum<R> {
  /** The first `needed` successes, in order of arrival. */
  readonly answers: readonly MemberAnswer<R>[];
  /** All results, once every call has settled or timed out. Never rejects. */
  readonly results: Promise<readonly (MemberAnswer<R> | MemberFailure)[]>;
}

/** Too few answered; its `reason` is `noMajority`. What the others did is not undone. */
export class QuorumError extends ClusterError {
  /** The results of the calls that had settled. */
  readonly results: readonly (MemberAnswer<unknown> | MemberFailure)[];

  /** Creates the error. Empty results mean that no member was called. */
  constructor(message: string, results: QuorumError["results"]) {
    super("noMajority", message, { outcome: results.length === 0 ? "not-done" : "unknown" });
    this.results = Object.freeze(results);
  }
}

/** See `client.quorum()`. */
export async function quorum<R>(
  context: ClientContext,
  of: string | PartitionId,
  send: MemberCall<R>,
  options: QuorumOptions,
): Promise<Quorum<R>> {
  const { cache, source, settings } = context;
  const scope = new Scope(context, options);
  let calls: readonly Promise<MemberAnswer<R> | MemberFailure>[] = [];
  try {
    await scope.run(() =>
      settings.cacheTtlMs === 0 ? source.refresh() : source.touch?.() as unknown
    );
    const { id, replicas, adding } = cache.placement(of);
    const targets = adding === undefined ? replicas : [...replicas, adding];
    const { needed = (targets.length >> 1) + 1 } = options;
    assertInteger("call a quorum", "needed", needed, 8);
    const cannot =
      `Cannot get responses from ${needed} of ${targets.length} replicas of partition ${id}`;
    if (needed > targets.length) throw new QuorumError(cannot, []);
    calls = targets.map((member) =>
      resultOf(member, scope.run((attempt) => send(member, attempt)), context)
    );
    const { answers, failures } = await decided(calls, needed);
    if (answers.length === needed) {
      const results = Promise.all(calls).then((all) => Object.freeze(all));
      return Object.freeze({ answers: Object.freeze(answers), results });
    }
    if (scope.ended === "stopped") throw failures.at(-1)!.error;
    const why = failures.map(({ member, error }) => `${member.name}: ${rootMessageOf(error)}`);
    throw new QuorumError(`${cannot}: ${why.join("; ")}`, [...answers, ...failures]);
  } finally {
    void Promise.all(calls).then(() => scope.dispose());
  }
}

async function resultOf<R>(
  member: Member,
  call: Promise<R>,
  { source }: ClientContext,
): Promise<MemberAnswer<R> | MemberFailure> {
  let epoch = 0;
  try {
    const value = await call;
    if (!isResponse(value) || value.ok) return Object.freeze({ ok: true, member, value });
    epoch = refusedAt(value) ?? 0;
    value.body?.cancel().catch(() => {});
    throw new Error(`it answers ${value.status}`);
  } catch (error) {
    source.invalidate?.(epoch);
    return Object.freeze({ ok: false, member, error });
  }
}

/** Resolves once the quorum is reached or has become impossible. */
function decided<R>(
  calls: readonly Promise<MemberAnswer<R> | MemberFailure>[],
  needed: number,
): Promise<{ answers: MemberAnswer<R>[]; failures: MemberFailure[] }> {
  const answers: MemberAnswer<R>[] = [];
  const failures: MemberFailure[] = [];
  return new Promise((resolve) => {
    for (const call of calls) {
      void call.then((result) => {
        if (result.ok) answers.push(result);
        else failures.push(result);
        if (answers.length < needed && calls.length - failures.length >= needed) return;
        resolve({ answers: [...answers], failures: [...failures] });
      });
    }
  });
}
