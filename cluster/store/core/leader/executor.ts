import { blankOf } from "../../../../kit/pure/blank.ts";
import { bytesOfChange, type Change, fitsMessage, type RequestId, resultOf } from "../change.ts";
import { claimOf, claimWrite, isRevoked, NEW_TOKEN } from "./claims.ts";
import { isNamed } from "../replica/deduplication.ts";
import { current, evaluate, grows, type Now, type Outcome, pageOf } from "./evaluate.ts";
import { KeyQueues } from "./key_queues.ts";
import { CLAIMS, isCollectionKey, isGrouped, serviceNamespaceOf } from "../keys.ts";
import type { Limits, PolicyCheck } from "./limits.ts";
import type { LogTail } from "./log_tail.ts";
import {
  ABSENT,
  AWAIT_COMMIT,
  done,
  isHit,
  isSwap,
  type Operation,
  REFUSED,
  type Refused,
  type Result,
  unlogged,
  type Value,
} from "../operation.ts";
import { PendingHits } from "./pending_hits.ts";
import { NEEDS_BUDGET, type Procedure } from "../procedure.ts";
import type { WriteOrder } from "./write_order.ts";
import { intervalOf } from "../../../coordination/core/timing.ts";

/** A longer value is not copied into the log by `read`. The writes behind that read wait for it. */
const MAX_LOGGED_READ_LENGTH = 16 * 1024;

/** A client's operation. `caller` is opaque: it comes back with the response. */
export class ClientRequest<Caller> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly type = "request";
  readonly operation: Operation;
  readonly caller: Caller;
  readonly receivedMs: number;

  constructor(operation: Operation, caller: Caller, receivedMs: number) {
    this.operation = operation;
    this.caller = caller;
    this.receivedMs = receivedMs;
  }
}

/** Options of {@link Executor}. */
export interface ExecutorOptions<Caller> {
  readonly tail: LogTail;
  readonly limits: Limits;
  readonly leaseMs: number;
  /** The first change under this lease. */
  readonly firstIndex: number;
  /** Responds once a position is committed. */
  readonly respond: (caller: Caller, result: Result, afterIndex: number) => void;
}

/** Executes clients' operations on a leader that holds its lease: once each, and fairly. */
export class Executor<Caller> {
  readonly queues: KeyQueues<ClientRequest<Caller>> = new KeyQueues();
  readonly hits: PendingHits;
  /** By namespace. Until its key has one, a `call` or `query` is refused. */
  readonly procedures: Map<string, Procedure> = new Map();
  policies: PolicyCheck | undefined;
  /** From then on leader-only writes wait for their commit too, or the successor might lack them. */
  isHandingOff: boolean = false;
  readonly #options: ExecutorOptions<Caller>;
  readonly #tail: LogTail;
  readonly #order: WriteOrder;
  readonly #respond: ExecutorOptions<Caller>["respond"];
  /** Until this position is committed, earlier leaders may have committed more than is known. */
  readonly #readyIndex: number;
  /** No later change is a procedure's. Results may reveal it. */
  #lastCallIndex: number;

  constructor(options: ExecutorOptions<Caller>) {
    this.#options = options;
    this.#tail = options.tail;
    this.hits = new PendingHits(options.tail, options.limits.usage);
    this.#order = options.tail.replica.followers!.writeOrder;
    this.#respond = options.respond;
    this.#lastCallIndex = options.firstIndex - 1;
    this.#readyIndex = options.tail.replica.followers!.firstIndex ??= options.firstIndex;
  }

  get isReady(): boolean {
    return this.#tail.replica.log.commitIndex >= this.#readyIndex;
  }

  procedureOf(key: string): Procedure | undefined {
    return this.procedures.get(serviceNamespaceOf(key));
  }

  execute(input: ClientRequest<Caller>, now: Now): void {
    const { operation: { type, key, request, argument, stamp }, caller } = input;
    const refusal = this.policies?.refuse(input.operation, this.procedures);
    if (refusal !== undefined) return this.#respond(caller, refusal, 0);
    if (isHit(input.operation) && this.#countInMemory(input, now)) return;
    if (this.hits.affects(input.operation)) this.hits.flush(now.monotonicMs);
    if (type === "get") return this.#get(input, now);
    if (type === "scan") return this.#scan(input, now);
    if (type === "claim") {
      const isLate = stamp !== undefined && !this.#order.admit(stamp, now.monotonicMs);
      return isLate ? this.#respond(caller, REFUSED.notLeader, 0) : this.#claim(input, now);
    }
    if (type === "unclaim") return this.#unclaim(input, now);
    if (type === "call" || type === "query") {
      const procedure = this.procedureOf(key);
      if (procedure === undefined) return this.#refuseUntilLoaded(input);
      if (type === "query") {
        const result = done(procedure.query(input.operation, now));
        const index = procedure.dependencies?.lastChangeOf(key) ?? this.#revealedIndex(key);
        return this.#respondToRead(caller, result, this.#uncommitted(index));
      }
    }
    if (request === undefined) return this.#respond(caller, REFUSED.unsupported, 0);
    if (stamp !== undefined && !this.#order.admit(stamp, now.monotonicMs)) {
      return this.#respond(caller, REFUSED.notLeader, 0);
    }
    if (!this.#tail.isFirstSeen(request) && this.#respondToRetry(request, input)) {
      return stamp && this.#order.markAppended(stamp);
    }
    if (this.queues.blocks(key, request)) return this.#enqueue(key, input);
    if (stamp !== undefined && !this.#order.isNext(stamp)) {
      return this.#respond(caller, REFUSED.outOfOrder, 0);
    }
    const tooLarge = this.#refuseValue(input.operation);
    if (tooLarge !== undefined) return this.#respond(caller, tooLarge, 0);
    if (type === "call") return this.#call(input, now);
    if (type === "read" && (this.#tail.get(key).text?.length ?? 0) > MAX_LOGGED_READ_LENGTH) {
      return this.#reveal(key, current(this.#tail, key, now), caller);
    }
    if (type === "reserve") {
      if (argument > 0) this.queues.reserve(key, request, argument, now.monotonicMs);
      return this.#reveal(key, current(this.#tail, key, now), caller);
    }
    if (type === "unreserve") this.#respond(caller, ABSENT, 0);
    else if (isSwap(type) && current(this.#tail, key, now).position !== argument) {
      this.#reveal(key, this.#tail.get(key), caller);
    } else this.#write(input, now);
    if (this.queues.size === 0) return;
    this.resume([...this.queues.release(key), ...this.queues.release(CLAIMS + key)], now);
  }

  /** Executes requests that waited. An old one is refused, as its deduplication record may be gone. */
  resume(requests: readonly ClientRequest<Caller>[], now: Now): void {
    for (const input of requests) {
      if (now.monotonicMs - input.receivedMs <= this.#options.leaseMs) this.execute(input, now);
      else this.#respond(input.caller, REFUSED.busy, 0);
    }
  }

  /** The one write path of stores, objects and jobs: checks the limits, and appends. */
  append(outcome: Outcome, request: RequestId | undefined, now: Now): Change | Refused {
    const { limits } = this.#options;
    const { writes, result } = outcome;
    if (limits.hasDiskFailed) return REFUSED.diskFailed;
    const full = writes.length > 0 ? limits.refuseGrowth(writes[0]![0]) : undefined;
    if (full !== undefined && grows(this.#tail, writes)) return full;
    return limits.refuseChange(bytesOfChange(outcome), request) ??
      this.#tail.append(writes, now.monotonicMs, request, result);
  }

  #refuseValue(operation: Operation): Refused | undefined {
    const { limits } = this.#options;
    const refusal = limits.refuseValue?.(operation.text?.length ?? 0);
    if (refusal === undefined || operation.type !== "call") return refusal;
    return limits.refuseValue!(this.procedureOf(operation.key)!.valueLengthOf?.(operation) ?? 0);
  }

  /** Serves a hit without a change, if nothing stands in its way. Otherwise it is an ordinary increment. */
  #countInMemory({ operation, caller }: ClientRequest<Caller>, now: Now): boolean {
    const { key, request, stamp, leaderOnly } = operation;
    const { limits, firstIndex } = this.#options;
    if (!leaderOnly || this.isHandingOff || !request || !stamp) return false;
    if (!limits.allowsPendingHit(key, request) || this.queues.blocks(key, request)) return false;
    const isInOrder = this.#order.admit(stamp, now.monotonicMs) && this.#order.isNext(stamp);
    if (!isInOrder || !this.#tail.isFirstSeen(request)) return false;
    const result = this.hits.count(operation, now);
    if (result === undefined) return false;
    this.#order.markAppended(stamp);
    this.#respond(caller, done(result), firstIndex);
    return true;
  }

  /** A new leader has every committed change in its log, so it can serve the keys that the log's tail leaves alone. */
  #get({ operation: { key, argument }, caller }: ClientRequest<Caller>, now: Now): void {
    const tail = this.#tail;
    const committed = tail.replica.entries.get(key);
    const isCertain = argument !== AWAIT_COMMIT && (this.isReady || tail.pendingIndex(key) === 0);
    if (isCertain && committed.expiresAtMs > now.expiryMs) this.#respond(caller, committed, 0);
    else this.#reveal(key, current(tail, key, now), caller);
  }

  /** Responds with a value from the end of the log, once it is committed. */
  #reveal(key: string, value: Value, caller: Caller): void {
    this.#respondToRead(caller, value, this.#tail.pendingIndex(key));
  }

  #respondToRead(caller: Caller, result: Result, index: number): void {
    if (index > 0 && this.#options.limits.hasDiskFailed) {
      this.#respond(caller, REFUSED.diskFailed, 0);
    } else this.#respond(caller, result, index);
  }

  #scan({ operation, caller }: ClientRequest<Caller>, now: Now): void {
    const tail = this.#tail;
    if (this.#mayMissKeys(operation.key)) return this.#refuseUntilReady(caller);
    const { keys, cursor } = pageOf(tail, operation);
    const entries: [string, string][] = [];
    let afterIndex = 0;
    for (const key of keys) {
      let value = tail.replica.entries.peek(key);
      if (value.expiresAtMs <= now.expiryMs) {
        value = current(tail, key, now);
        afterIndex = Math.max(afterIndex, tail.pendingIndex(key));
      }
      if (value.text !== null) entries.push([key, value.text]);
    }
    this.#respondToRead(caller, { type: "page", entries, cursor }, afterIndex);
  }

  /** Whether keys that an earlier leader has acknowledged may be in the log only. */
  #mayMissKeys(prefix: string): boolean {
    return !this.isReady && this.#tail.hasPendingKeys && this.#tail.replica.hasDirtyKeys(prefix);
  }

  #refuseUntilReady(caller: Caller): void {
    const { hasDiskFailed } = this.#options.limits;
    this.#respond(caller, hasDiskFailed ? REFUSED.diskFailed : REFUSED.busy, 0);
  }

  /** Only collections are loaded and read without a commit. */
  #refuseUntilLoaded({ operation: { type, key }, caller }: ClientRequest<Caller>): void {
    const needsCommit = type === "call" || !isCollectionKey(key);
    const { hasDiskFailed, loadRefusal = REFUSED.busy } = this.#options.limits;
    this.#respond(caller, needsCommit && hasDiskFailed ? REFUSED.diskFailed : loadRefusal, 0);
  }

  /** Responds with the key's value, with `done` to the owner of the claim, or as absent to a caller that should ask again. */
  #claim(input: ClientRequest<Caller>, now: Now): void {
    const { operation: { key, text: owner, argument, ttlMs }, caller, receivedMs } = input;
    const claimKey = CLAIMS + key;
    const claim = claimOf(this.#tail, key);
    const value = current(this.#tail, key, now);
    if (value.text !== null) return this.#reveal(key, value, caller);
    if (isRevoked(claim, argument)) return this.#respond(caller, ABSENT, 0);
    if (claim !== undefined && claim.owner !== owner && claim.untilMs > now.wallMs) {
      const pollMs = intervalOf(this.#options.leaseMs, "responseMs");
      if (now.monotonicMs - receivedMs >= pollMs) return this.#respond(caller, ABSENT, 0);
      this.queues.reserve(claimKey, undefined, pollMs, now.monotonicMs);
      return this.#enqueue(claimKey, input);
    }
    const position = this.#tail.replica.log.lastIndex + 1;
    const token = argument === NEW_TOKEN ? claim?.token || position : argument;
    const write = claimWrite(key, { token, owner: owner!, untilMs: now.wallMs + ttlMs });
    const change = this.append({ writes: [write], result: null }, undefined, now);
    if ("reason" in change) return this.#respond(caller, change, 0);
    this.#tail.lastClaimIndex = position;
    this.#respond(caller, done(String(token)), position);
  }

  /** Responds whether the token was still valid. */
  #unclaim({ operation, caller }: ClientRequest<Caller>, now: Now): void {
    const { key, text: owner, argument } = operation;
    const claim = claimOf(this.#tail, key);
    this.#respond(caller, done(String(!isRevoked(claim, argument))), 0);
    if (claim?.owner !== owner) return;
    this.#tail.append([[CLAIMS + key, null]], now.monotonicMs);
    this.resume(this.queues.release(CLAIMS + key), now);
  }

  /** The last change on which a procedure's result may depend. Expiry and `clear` change a collection's key too. */
  #revealedIndex(key: string): number {
    return Math.max(this.#lastCallIndex, isGrouped(key) ? 0 : this.#tail.pendingIndex(key));
  }

  #uncommitted(index: number): number {
    return index > this.#tail.replica.log.commitIndex ? index : 0;
  }

  /** The one path of procedures into the log. They cannot undo an evaluation, so all limits but its size come first. */
  #call({ operation, caller }: ClientRequest<Caller>, now: Now): void {
    const { limits } = this.#options;
    const { key, text, argument, request, stamp } = operation;
    const procedure = this.procedureOf(key)!;
    const full = limits.refuseGrowth(key) && limits.refuseGrowth(procedure.budgetKeyOf(operation));
    const needsBudget = argument === NEEDS_BUDGET || full === REFUSED.busy;
    const refusal = limits.hasDiskFailed
      ? REFUSED.diskFailed
      : (full && needsBudget && procedure.grows(operation)
        ? (procedure.expectsRoom?.(operation) ? REFUSED.busy : full)
        : undefined) ??
        limits.refuseChange(text?.length ?? 0, request);
    if (refusal !== undefined) {
      procedure.refused?.(operation);
      return this.#respond(caller, refusal, 0);
    }
    const outcome = this.#evaluate(procedure, operation, now, full !== undefined);
    const { writes, result = null } = outcome;
    if (goesUnlogged(operation, outcome)) {
      return this.#respondUnlogged(
        caller,
        this.#responseTo(operation, result),
        this.#revealedIndex(key),
      );
    }
    const { position, epoch } = this.#tail.append(writes, now.monotonicMs, request, result);
    this.#lastCallIndex = position;
    if (stamp !== undefined) this.#order.markAppended(stamp);
    const response = result === null ? null : procedure.respond(operation, result);
    this.#respond(caller, done(response, position, epoch), position);
  }

  /** A failure is an outcome too. Unless it is logged, a delayed attempt could succeed after its sender has moved on. */
  #evaluate(procedure: Procedure, operation: Operation, now: Now, isFull: boolean): Outcome {
    let thrown;
    try {
      const outcome = procedure.call(operation, now, isFull);
      if (fitsMessage(outcome, this.#options.limits.maxChangeBytes)) return outcome;
    } catch (error) {
      thrown = { error };
    }
    this.procedures.delete(serviceNamespaceOf(operation.key));
    return { writes: [], result: procedure.abort(operation, thrown) };
  }

  #responseTo(operation: Operation, result: string | null): string | null {
    return operation.type === "call" && result !== null
      ? this.procedureOf(operation.key)!.respond(operation, result)
      : result;
  }

  #respondToRetry(request: RequestId, { operation, caller }: ClientRequest<Caller>): boolean {
    const { deduplication, log, timeMs } = this.#tail.replica;
    const known = deduplication.lookup(request, timeMs);
    // A finished hit may have no record of its own, and a call need have no stamp that keeps its place.
    const checksTail = isHit(operation) || operation.type === "call";
    if (known === "abandoned" || (checksTail && this.#tail.isAbandoned(request))) {
      this.#respond(caller, REFUSED.notLeader, 0);
    } else if (known !== undefined) {
      const result = this.#responseTo(operation, known.result);
      this.#respond(caller, done(result, log.commitIndex, log.epochAt(log.commitIndex)), 0);
    } else {
      const change = this.#tail.changeOf(request);
      if (change === undefined) return false;
      const result = this.#responseTo(operation, resultOf(change));
      this.#respond(caller, done(result, change.position, change.epoch), change.position);
    }
    return true;
  }

  #write({ operation, caller }: ClientRequest<Caller>, now: Now): void {
    if (operation.type === "clear" && this.#mayMissKeys(operation.key)) {
      return this.#refuseUntilReady(caller);
    }
    const outcome = evaluate(this.#tail, operation, now);
    if (goesUnlogged(operation, outcome)) return this.#respondUnlogged(caller, outcome.result, 0);
    const change = this.append(outcome, operation.request, now);
    if ("reason" in change) return this.#respond(caller, change, 0);
    if (operation.stamp !== undefined) this.#order.markAppended(operation.stamp);
    const { position, epoch } = change;
    if (operation.leaderOnly && !this.isHandingOff) {
      this.#respond(caller, done(outcome.result), this.#options.firstIndex);
    } else this.#respond(caller, done(outcome.result, position, epoch), position);
  }

  /**
   * The write does not count as appended: one that is pipelined behind it must wait for this
   * response, or a retry could take effect after it.
   */
  #respondUnlogged(caller: Caller, result: Outcome["result"], revealedIndex: number): void {
    const { log } = this.#tail.replica;
    const index = Math.max(revealedIndex, this.#readyIndex, log.commitIndex);
    this.#respondToRead(
      caller,
      unlogged(result, index, log.epochAt(index)),
      this.#uncommitted(index),
    );
  }

  #enqueue(key: string, input: ClientRequest<Caller>): void {
    if (!this.queues.enqueue(key, input)) this.#respond(input.caller, REFUSED.busy, 0);
  }
}

/**
 * An unlogged write leaves no record for deduplication. So a retry is always logged, or a delayed
 * first attempt could take effect after the call has ended. A later call can repeat a named request.
 */
function goesUnlogged({ isFirstAttempt, request }: Operation, outcome: Outcome): boolean {
  if (outcome.mayGoUnlogged !== true || outcome.writes.length > 0) return false;
  return isFirstAttempt && !isNamed(request![0]);
}
