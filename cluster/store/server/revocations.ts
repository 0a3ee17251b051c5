import type { Revoked } from "../../coordination/core/commands.ts";
import { memberOf, NO_STATE, type State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { REVOKED } from "../wire/methods.ts";

const COMMIT_DELAY_MS = 100;

/**
 * Both ends of the revocation of a read lease. A member confirms through the control plane, which
 * reaches every leader, and directly, which spares the current ones the wait for that commit.
 */
export class Revocations {
  readonly #context: MemberContext;
  readonly #changed: (partition: number) => void;
  /** By session, the version up to which it has confirmed. */
  readonly #confirmed = new Map<number, number>();
  #pending: ReadonlySet<number> = new Set();
  #state: State = NO_STATE;
  #uncommitted: Revoked | undefined;
  #cancelCommit: (() => void) | undefined;

  /** @param changed Called when a partition's last revocation has ended. */
  constructor(context: MemberContext, changed: (partition: number) => void) {
    this.#context = context;
    this.#changed = changed;
    context.rpc.serve(REVOKED, (revoked) => this.#record(revoked));
  }

  /** Whether a replica that this state has removed from a partition may still serve reads. */
  isPending({ revocations }: State, partition: number): boolean {
    return revocations?.some(({ session, version, partitions }) =>
      version > (this.#confirmed.get(session) ?? 0) && partitions.includes(partition)
    ) === true;
  }

  /** Applies a state. This member must have stopped reading the replicas that it removes. */
  update(state: State): void {
    if (state === this.#state) return;
    this.#state = state;
    for (const [session, through] of this.#confirmed) {
      const isListed = state.revocations?.some((one) => one.session === session);
      if (through <= state.version && !isListed) this.#confirmed.delete(session);
    }
    this.#confirmOwn();
    this.#release();
  }

  close(): void {
    this.#cancelCommit?.();
    this.#cancelCommit = undefined;
  }

  #confirmOwn(): void {
    const { rpc, local: { session, member } } = this.#context;
    const state = this.#state;
    const own = state.revocations?.filter((one) =>
      one.session === session && one.version > (this.#confirmed.get(session) ?? 0)
    );
    if (!own?.length) return;
    const revoked: Revoked = { type: "revoked", session, through: own.at(-1)!.version };
    this.#confirmed.set(session, revoked.through);
    const records = own.flatMap(({ partitions }) => partitions.map((id) => state.partitions[id]!));
    // Any in-sync replica may lead next.
    for (const id of new Set(records.flatMap(({ inSync }) => inSync.map((one) => one.member)))) {
      if (id !== member) rpc.notify(memberOf(state, id)!.addr, REVOKED, revoked);
    }
    this.#uncommitted = revoked;
    // A demoted member may not reach its leader. The removals of a rebalance share a commit.
    if (records.some(({ lagging }) => lagging.some((one) => one.member === member))) this.#commit();
    else this.#cancelCommit ??= this.#context.clock.setTimer(COMMIT_DELAY_MS, () => this.#commit());
  }

  #commit(): void {
    this.close();
    this.#context.propose(this.#uncommitted!).catch(() => {}); // the controller ends it after a lease
  }

  #record({ session, through }: Revoked): void {
    if (through > (this.#confirmed.get(session) ?? 0)) this.#confirmed.set(session, through);
    this.#release();
  }

  #release(): void {
    const before = this.#pending;
    this.#pending = new Set(this.#state.revocations?.flatMap(({ partitions }) => partitions));
    for (const partition of before) {
      if (!this.isPending(this.#state, partition)) this.#changed(partition);
    }
  }
}
