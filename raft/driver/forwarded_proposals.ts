/**
 * The leader's side of proposal forwarding. Only rejections get a response; senders learn results
 * by applying the log.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { isMember } from "../core/group/config.ts";
import type { NodeId } from "../core/entry.ts";
import type { ProposalFailure } from "../errors.ts";
import type { Forwarded } from "../wire/proposal_codec.ts";
import { hasSession } from "./command.ts";
import { COMMAND_OVERHEAD_BYTES } from "./core_adapter.ts";
import type { GroupView } from "./group_view.ts";
import type { Pending } from "./pending.ts";

/** Options of {@link ForwardedProposals}. */
export interface ForwardedProposalsOptions<Result> {
  readonly clock: Clock;
  readonly view: Pick<GroupView, "role" | "term" | "leader" | "config">;
  readonly add: (pending: Pending<Result>) => void;
  readonly reply: (to: NodeId, reply: Extract<Forwarded, { type: "proposeReply" }>) => void;
  /** Reports an invalid request. */
  readonly refuse: (reason: string, detail: string) => void;
  readonly maxCommandBytes: number;
  readonly enqueueTimeoutMs: number;
  readonly timeoutMs: number;
}

/** A pending command and the number of times it was received. */
interface InFlight {
  attempts: number;
}

/** Deduplicates forwarded commands within a term, so retries add no load to a slow group. */
export class ForwardedProposals<Result> {
  readonly #options: ForwardedProposalsOptions<Result>;
  #term = 0;
  readonly #inFlight = new Map<string, InFlight>();

  constructor(options: ForwardedProposalsOptions<Result>) {
    this.#options = options;
  }

  /** Queues or rejects a proposal forwarded by a follower. */
  take(from: NodeId, { request, data }: Extract<Forwarded, { type: "propose" }>): void {
    const { view, clock, refuse, maxCommandBytes } = this.#options;
    if (!hasSession(data)) {
      return refuse("forwarded", `${from} forwarded a command without a session`);
    }
    if (view.role !== "leader") return this.#reply(from, request, "notLeader");
    if (!isMember(view.config, from)) {
      refuse("forwarded", `${from} forwarded a command but is not a member`);
      return this.#reply(from, request, "notLeader");
    }
    if (data.length > maxCommandBytes + COMMAND_OVERHEAD_BYTES) {
      return this.#reply(from, request, "tooLarge");
    }
    if (view.term !== this.#term) { // entries of earlier terms may have been truncated
      this.#term = view.term;
      this.#inFlight.clear();
    }
    const key = `${request} ${from}`;
    const known = this.#inFlight.get(key);
    if (known !== undefined) {
      known.attempts++;
      return;
    }
    const inFlight: InFlight = { attempts: 1 };
    this.#inFlight.set(key, inFlight);
    const untrack = () => {
      if (this.#inFlight.get(key) === inFlight) this.#inFlight.delete(key);
    };
    const now = clock.now();
    this.#options.add({
      data,
      enqueueBy: now + this.#options.enqueueTimeoutMs,
      doneBy: now + this.#options.timeoutMs,
      settled: false,
      appended: false,
      sink: {
        committed: untrack, // the sender learns the result by applying the entry
        failed: (outcome, reason) => {
          untrack();
          if (outcome !== "not-proposed") return;
          for (; inFlight.attempts > 0; inFlight.attempts--) this.#reply(from, request, reason);
        },
      },
    });
  }

  #reply(to: NodeId, request: number, reason: ProposalFailure): void {
    const isKnown = reason === "tooLarge" || reason === "transferring" || reason === "notLeader";
    this.#options.reply(to, {
      type: "proposeReply",
      request,
      reason: isKnown ? reason : "overloaded",
      leader: this.#options.view.leader ?? "",
    });
  }
}
