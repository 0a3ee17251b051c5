/**
 * Recovers the tasks of workers that have exited or stalled, in the partitions that this member leads.
 *
 * @module
 */
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import { hasSessionEnded, type State } from "../../../coordination/core/state.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { ClaimExpiry, type HolderStatus } from "../core/claim_expiry.ts";
import type { Command, Renewal } from "../core/commands.ts";
import type { PartitionQueues } from "../core/partition_queues.ts";
import { type Claim, workerAddrOf } from "../core/records.ts";
import type { TaskIndex } from "../core/task_index.ts";
import { verifyClaims } from "./inherited_claims.ts";
import { sendCommand } from "../caller/send.ts";
import { SilentMembers } from "./silent_members.ts";

const CHECK_INTERVAL_MS = 100;
const RETRY_MS = 50;

interface Led {
  readonly partition: number;
  readonly queues: PartitionQueues;
  readonly isCurrent: () => boolean;
  /** The session and queue of each `recover` command in flight, joined by a space. */
  readonly recovering: Set<string>;
  /** The queues that have active tasks. A check visits no others. */
  readonly claimed: Map<string, TaskIndex>;
}

/**
 * Finds abandoned claims, and sends the `recover` commands that end them. Its timer runs only while
 * there are claims that no session covers.
 */
export class Recovery {
  readonly #context: StoreContext;
  readonly #signal: AbortSignal;
  readonly #led = new Map<number, Led>();
  readonly #expiry = new ClaimExpiry();
  readonly #silent: SilentMembers;
  #members: State["members"] | undefined;
  #cancelCheck: (() => void) | undefined;

  /** @param signal Aborts when the member has closed. */
  constructor(context: StoreContext, signal: AbortSignal) {
    this.#context = context;
    this.#signal = signal;
    this.#silent = new SilentMembers(context);
    context.watchers.subscribe(() => this.#checkMembers(), () => this.#cancelCheck?.());
  }

  /** Takes over the claims of a partition whose tasks have been loaded. */
  add(partition: number, queues: PartitionQueues, isCurrent: () => boolean): void {
    const claimed = new Map(queues.indexes.entries().filter(([, { active }]) => active.size > 0));
    const led = { partition, queues, isCurrent, recovering: new Set<string>(), claimed };
    const signal = this.#signal;
    this.#led.set(partition, led);
    for (const index of claimed.values()) {
      for (const session of index.active.keys()) {
        if (session >= MIN_CLIENT_SESSION) continue;
        verifyClaims(this.#context, { partition, index, session, isCurrent, signal }).catch(
          this.#tolerate,
        );
      }
    }
    this.#check(led);
  }

  delete(partition: number): void {
    this.#led.delete(partition);
  }

  /** Notes the claims that a command has made or ended. Call it after each command. */
  executed(partition: number, command: Command): void {
    const led = this.#led.get(partition), index = led?.queues.indexes.get(command.queue);
    if (index?.active.size) led!.claimed.set(command.queue, index);
    else led?.claimed.delete(command.queue);
    if (command.type === "claim" && this.#statusOf(command.session) !== "live") this.#checkSoon();
  }

  /**
   * Whether a claim is abandoned. `recover` asks this again when it executes, since a renewal may
   * have arrived or the leader may have changed since it was sent.
   */
  readonly isAbandoned = (claim: Claim): boolean =>
    this.#expiry.isAbandoned(claim, this.#statusOf(claim[0]));

  /** Renews the claims that their attempts still hold, and returns their tokens. */
  renew(index: TaskIndex | undefined, { claims }: Renewal): readonly number[] {
    return claims.filter(([name, token]) => {
      const claim = index?.tasks.get(name)?.claim;
      return claim !== undefined && this.#expiry.renew(claim, token, this.#statusOf(claim[0]));
    }).map(([, token]) => token);
  }

  #statusOf(session: number): HolderStatus {
    if (session >= MIN_CLIENT_SESSION) return "silent";
    if (!hasSessionEnded(this.#context.state, session)) return "live";
    return this.#context.monitor.exits.has(session) ? "exited" : "silent";
  }

  #checkMembers(): void {
    const previous = this.#members;
    this.#members = this.#context.state.members;
    if (this.#members === previous) return;
    for (const led of this.#led.values()) this.#check(led);
  }

  #checkSoon(): void {
    if (this.#signal.aborted) return;
    this.#cancelCheck ??= this.#context.clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#cancelCheck = undefined;
      for (const led of this.#led.values()) this.#check(led);
    });
  }

  #check(led: Led): void {
    if (!led.isCurrent()) return;
    this.#expiry.advance(this.#context.clock.now(), this.#context.local.holdsLease);
    for (const [queue, { active }] of led.claimed) {
      for (const [session, tasks] of active) {
        const status = this.#statusOf(session);
        if (status === "live") continue;
        let hasAbandoned = false;
        let addr: string | undefined;
        for (const { claim } of tasks) {
          if (this.#expiry.check(claim!, status)) hasAbandoned = true;
          else addr = workerAddrOf(claim!);
        }
        if (addr !== undefined) this.#silent.probe(session, addr).catch(this.#tolerate);
        if (hasAbandoned) this.#recover(led, queue, session).catch(this.#tolerate);
        this.#checkSoon();
      }
    }
  }

  async #recover({ partition, recovering }: Led, queue: string, session: number): Promise<void> {
    const id = `${session} ${queue}`;
    if (recovering.has(id)) return;
    recovering.add(id);
    await sendCommand(this.#context, partition, { type: "recover", queue, session })
      .catch(() => pauseAtMost(this.#context.clock, RETRY_MS, this.#signal));
    recovering.delete(id);
  }

  readonly #tolerate = (error: unknown): void => this.#context.tolerate("recovering tasks", error);
}
