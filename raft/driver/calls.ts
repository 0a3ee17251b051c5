/**
 * The promise-based implementation of a node's public methods.
 *
 * @module
 */
import { Tally } from "../../kit/pure/tally.ts";
import type { ConfigChange } from "../core/contract.ts";
import type { Index, NodeId, SnapshotMeta } from "../core/entry.ts";
import {
  ProposalError,
  type ProposalFailure,
  type ProposalOutcome,
  ReadError,
  TransferError,
} from "../errors.ts";
import {
  type CallOptions,
  type ChangeOptions,
  type ProposeOptions,
  resolveTimeoutMs,
} from "../node/call_options.ts";
import { SESSION_EXPIRED } from "./applier.ts";
import {
  type ChangeRejection,
  type CheckedChange,
  missingMajority,
  probeNewVoters,
  validateAddresses,
} from "./change_check.ts";
import { BARRIER_DATA, CommandEncoder, encodeCommand } from "./command.ts";
import type { NodeRuntime, PendingTransfer } from "./node_runtime.ts";
import { LostResult } from "./lost_result.ts";
import { missingAcknowledgements } from "./missing_acknowledgements.ts";
import type { Committed, Pending, ProposalSink } from "./pending.ts";
import { failProposal } from "./proposals.ts";
import type { PendingRead } from "./reads.ts";
import { MAX_CHUNK_WAIT_MS } from "./snapshot_chunks.ts";

interface AbortableSink<Result> extends ProposalSink<Result> {
  /** Removes the abort listener. */
  release: (() => void) | undefined;
}

/** Implements one node's calls. */
export class Calls<Result> {
  /** Local proposals that were committed and applied. */
  committed = 0;
  /** Proposals that failed, by reason. */
  readonly failures: Tally = new Tally();
  readonly #runtime: NodeRuntime<Result>;
  readonly #encoder = new CommandEncoder();

  constructor(runtime: NodeRuntime<Result>) {
    this.#runtime = runtime;
  }

  propose(command: Uint8Array, options: ProposeOptions): Promise<Committed<Result>> {
    return new Promise((resolve, reject) => {
      // A string would be committed as zero bytes of the same length.
      if (!ArrayBuffer.isView(command)) {
        throw new TypeError(
          `Cannot propose as 'command' must be a Uint8Array: current value is of type ${typeof command}`,
        );
      }
      const { options: { maxCommandBytes }, view, proposals } = this.#runtime;
      const sink = this.#sink(resolve, reject);
      if (options.signal?.aborted) return sink.failed("not-proposed", "aborted", "");
      if (command.length > maxCommandBytes) {
        return sink.failed(
          "not-proposed",
          "tooLarge",
          `it must have at most ${maxCommandBytes} bytes: current value is ${command.length}`,
        );
      }
      // The leader's snapshots probably fail too, and its response could not say why.
      const { refusal } = this.#runtime.snapshots;
      if (refusal !== undefined) return sink.failed("not-proposed", "overloaded", refusal);
      if (view.role !== "leader") return this.#proposeOnFollower(command, options, sink);
      const data = options.session === undefined
        ? this.#encoder.encode(command)
        : encodeCommand(command, options.session);
      const pending = this.#pending(data, options, sink);
      this.#abortable(pending, sink, options.signal);
      proposals.add(pending);
    });
  }

  async barrier(options: ProposeOptions): Promise<Index> {
    const { view, proposals, down } = this.#runtime;
    const { index } = await new Promise<Committed<Result>>((resolve, reject) => {
      const sink = this.#sink(resolve, reject);
      const pending = this.#pending(BARRIER_DATA, options, sink);
      this.#abortable(pending, sink, options.signal);
      if (view.role === "leader") proposals.add(pending);
      else failProposal(pending, "not-proposed", down ?? "notLeader");
    });
    return index;
  }

  readIndex(options: CallOptions): Promise<Index> {
    const byRound = !this.#runtime.options.leaseReads;
    return this.#read(options, { untilApplied: true, byRound, retries: true });
  }

  async verifyLeader(options: CallOptions): Promise<void> {
    const { view } = this.#runtime;
    const { term } = view;
    if (view.role !== "leader") throw new ReadError("notLeader", view.hint);
    await this.#read(options, { untilApplied: false, byRound: true, retries: false });
    if (view.role !== "leader" || view.term !== term) throw new ReadError("notLeader", view.hint);
  }

  transfer(to: NodeId | undefined, options: CallOptions): Promise<void> {
    const runtime = this.#runtime;
    const { clock, timeoutMs } = runtime.options;
    const { signal } = options;
    return new Promise((resolve, reject) => {
      const waitMs = resolveTimeoutMs("timeoutMs", options, timeoutMs);
      let cancel = () => {};
      const end = (complete: () => void) => {
        signal?.removeEventListener("abort", abort);
        cancel();
        if (runtime.transfer === transfer) runtime.transfer = undefined;
        complete();
      };
      const transfer: PendingTransfer = {
        done: () => end(resolve),
        failed: (reason) => end(() => reject(new TransferError(reason))),
      };
      const abort = () => transfer.failed("aborted");
      if (runtime.down !== undefined) return transfer.failed(runtime.down);
      if (signal?.aborted) return abort();
      runtime.transfer?.failed("replaced");
      runtime.transfer = transfer;
      signal?.addEventListener("abort", abort, { once: true });
      cancel = clock.setTimer(waitMs, () => transfer.failed("timeout"));
      runtime.driver.feed({ type: "transferLeadership", ...(to !== undefined && { to }) });
    });
  }

  snapshot({ signal }: { readonly signal?: AbortSignal }): Promise<SnapshotMeta> {
    const { down, snapshots, applier, options: { clock } } = this.#runtime;
    return new Promise((resolve, reject) => {
      if (down !== undefined) return reject(new Error(`Cannot take a snapshot (${down})`));
      if (signal?.aborted) return reject(signal.reason);
      const abort = () => reject(signal?.reason);
      signal?.addEventListener("abort", abort, { once: true });
      // Once the state is captured, the snapshot has deadlines of its own.
      const cancel = clock.setTimer(MAX_CHUNK_WAIT_MS, () => {
        if (!applier.hasWaitingCapture) return;
        reject(
          new Error(`Cannot take a snapshot as ${this.#stall() ?? "the state machine is busy"}`),
        );
      });
      snapshots.take().then(resolve, reject).finally(() => {
        cancel();
        signal?.removeEventListener("abort", abort);
      });
    });
  }

  async change(change: ConfigChange, options: ChangeOptions): Promise<Index> {
    const { expectedConfigIndex } = options;
    const { view, proposals, down } = this.#runtime;
    const withoutEnqueueTimeout = { ...options, enqueueTimeoutMs: Infinity };
    const { doneBy } = this.#deadlines(withoutEnqueueTimeout);
    const problem = this.#validateChange(change, options);
    const refusal = problem instanceof Promise ? await problem : problem;
    if (refusal !== undefined) {
      throw this.#error("not-proposed", refusal.reason, refusal.detail);
    }
    const { index } = await new Promise<Committed<Result>>((resolve, reject) => {
      const sink = this.#sink(resolve, reject);
      const pending = this.#pending(new Uint8Array(0), withoutEnqueueTimeout, sink);
      this.#abortable(pending, sink, options.signal);
      if (pending.settled) return;
      if (down !== undefined) return failProposal(pending, "not-proposed", down);
      proposals.submitAlone(pending, (proposal) => ({
        type: "changeConfig",
        proposal,
        change,
        ...(expectedConfigIndex !== undefined && { expectedConfigIndex }),
      }));
    });
    // The leader appends the final configuration when the joint one commits. Wait for it to commit
    // too.
    if (view.stableConfigIndex < index) await this.#waitToLeaveJoint(index, doneBy, options.signal);
    return view.stableConfigIndex;
  }

  /** Validates a change. Asynchronous only if it may need to dial new voters. */
  #validateChange(
    change: ConfigChange,
    { force, signal }: ChangeOptions,
  ): ChangeRejection | undefined | Promise<ChangeRejection | undefined> {
    const { view, core, options, transport } = this.#runtime;
    if (view.role !== "leader") return undefined; // only the leader validates
    const checked: CheckedChange = {
      self: options.id,
      config: view.config,
      change,
      progress: core.status.progress,
      maxSilenceMs: options.electionTimeoutMs,
    };
    const problem = validateAddresses(checked);
    const missing = force ? undefined : missingMajority(checked);
    if (problem !== undefined || missing === undefined) return problem;
    const canReach = (id: NodeId, address: string) => transport.probe(id, address, signal);
    return probeNewVoters(checked, missing, canReach);
  }

  #read(
    options: CallOptions,
    kind: Pick<PendingRead, "untilApplied" | "byRound" | "retries">,
  ): Promise<Index> {
    const { reads, view, options: { clock, timeoutMs } } = this.#runtime;
    const { signal } = options;
    return new Promise((resolve, reject) => {
      const fail = (reason: ReadError["reason"], cause: unknown) =>
        reject(
          new ReadError(reason, view.hint, {
            cause,
            detail: reason === "timeout" ? this.#timeoutCause("") || undefined : undefined,
          }),
        );
      if (signal?.aborted) return fail("aborted", signal.reason);
      const abort = () => {
        reads.forget(read);
        fail("aborted", signal?.reason);
      };
      const read: PendingRead = {
        ...kind,
        doneBy: clock.now() + resolveTimeoutMs("timeoutMs", options, timeoutMs),
        settled: false,
        done: (index) => {
          signal?.removeEventListener("abort", abort);
          resolve(index);
        },
        failed: (reason) => {
          signal?.removeEventListener("abort", abort);
          fail(reason, this.#runtime.failure);
        },
      };
      signal?.addEventListener("abort", abort, { once: true });
      reads.add(read);
    });
  }

  /** Handles a proposal on a non-leader. */
  #proposeOnFollower(
    command: Uint8Array,
    options: ProposeOptions,
    sink: AbortableSink<Result>,
  ): void {
    const { down, forwarding, options: { forwardProposals } } = this.#runtime;
    if (down !== undefined) return sink.failed("not-proposed", down, "");
    if (!forwardProposals) return sink.failed("not-proposed", "notLeader", "");
    const { session } = options;
    const pending = forwarding.add(command, sink, { ...this.#deadlines(options), session });
    this.#abortable(pending, sink, options.signal);
  }

  #deadlines(options: ProposeOptions): { enqueueBy: number; doneBy: number } {
    const { clock, enqueueTimeoutMs, timeoutMs } = this.#runtime.options;
    const now = clock.now();
    return {
      enqueueBy: now + resolveTimeoutMs("enqueueTimeoutMs", options, enqueueTimeoutMs),
      doneBy: now + resolveTimeoutMs("timeoutMs", options, timeoutMs),
    };
  }

  #pending(
    data: Uint8Array,
    options: ProposeOptions,
    sink: ProposalSink<Result>,
  ): Pending<Result> {
    return { data, sink, ...this.#deadlines(options), settled: false, appended: false };
  }

  /** Returns a sink that settles the caller's promise and removes its abort listener. */
  #sink(
    resolve: (committed: Committed<Result>) => void,
    reject: (error: unknown) => void,
  ): AbortableSink<Result> {
    const sink: AbortableSink<Result> = {
      release: undefined,
      committed: (index, result) => {
        sink.release?.();
        if ((result as unknown) === SESSION_EXPIRED) {
          return reject(this.#error("unknown", "sessionExpired", ""));
        }
        if (result instanceof LostResult) {
          return reject(this.#error("unknown", "resultLost", result.detail, result.cause));
        }
        this.committed++;
        resolve({ index, result });
      },
      failed: (outcome, reason, detail) => {
        sink.release?.();
        const isTimeout = reason === "timeout" || reason === "enqueueTimeout";
        reject(this.#error(outcome, reason, isTimeout ? this.#timeoutCause(detail) : detail));
      },
    };
    return sink;
  }

  /** Explains a timeout, or returns an empty string. */
  #timeoutCause(detail: string): string {
    const { core, options } = this.#runtime;
    return this.#stall() || detail ||
      missingAcknowledgements(core.status, options.heartbeatIntervalMs);
  }

  /** Names the user's code that has kept this node waiting for an election timeout, if any has. */
  #stall(): string | undefined {
    const { applier: { awaited }, driver, options: { clock, electionTimeoutMs } } = this.#runtime;
    const [what, sinceMs = Infinity] = awaited === undefined
      ? ["the log store's persist()", driver.awaitsLogSinceMs]
      : [`the state machine's ${awaited.method}()`, awaited.sinceMs];
    const waitedMs = Math.round(clock.now() - sinceMs);
    return waitedMs >= electionTimeoutMs ? `${what} has not ended for ${waitedMs} ms` : undefined;
  }

  #error(
    outcome: ProposalOutcome,
    reason: ProposalFailure,
    detail: string,
    cause: Error | undefined = this.#runtime.failure,
  ): ProposalError {
    this.failures.add(reason);
    return new ProposalError({ outcome, reason, detail, leader: this.#runtime.view.hint, cause });
  }

  #abortable(
    pending: Pending<Result>,
    sink: AbortableSink<Result>,
    signal: AbortSignal | undefined,
  ): void {
    if (signal === undefined || pending.settled) return;
    const abort = () =>
      failProposal(pending, pending.appended ? "unknown" : "not-proposed", "aborted");
    if (signal.aborted) return abort();
    signal.addEventListener("abort", abort, { once: true });
    // A signal may outlive a million calls.
    sink.release = () => signal.removeEventListener("abort", abort);
  }

  /** Waits until the group leaves the joint configuration at `index`, or until `doneBy`. */
  #waitToLeaveJoint(index: Index, doneBy: number, signal: AbortSignal | undefined): Promise<void> {
    const { view, options: { clock }, down } = this.#runtime;
    return new Promise((resolve, reject) => {
      const fail = (reason: ProposalFailure) =>
        reject(
          this.#error(
            "unknown",
            reason,
            "the joint configuration is committed, but the final one is not",
          ),
        );
      if (down !== undefined) return fail(down);
      // The signal may have aborted since the commit, while no listener was attached.
      if (signal?.aborted) return fail("aborted");
      const end = (reason?: ProposalFailure) => {
        forget();
        cancel();
        signal?.removeEventListener("abort", abort);
        if (reason === undefined) resolve();
        else fail(reason);
      };
      const abort = () => end("aborted");
      const forget = view.whenConfigStable(index, () => end(this.#runtime.down));
      const cancel = clock.setTimer(doneBy - clock.now(), () => end("timeout"));
      signal?.addEventListener("abort", abort, { once: true });
    });
  }
}
