import type { Clock } from "../kit/clock.ts";
import {
  type MemberId,
  type MemberRecord,
  NO_STATE,
  type State,
} from "../coordination/core/state.ts";
import type { CopyId } from "./core/change.ts";
import { partsOf } from "./tables.ts";

/** The state by which a member keeps its data. */
export class KnownState {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  readonly #waiting = new Set<(isOver: boolean) => void>();
  #members: ReadonlyMap<MemberId, MemberRecord> = new Map();
  state: State = NO_STATE;

  /** @param patienceMs How long a commit is waited for that others know already. */
  constructor(clock: Clock, patienceMs: number) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  update(state: State): void {
    if (state.members !== this.state.members) {
      this.#members = new Map(state.members.map((member) => [member.id, member]));
    }
    this.state = state;
    for (const look of this.#waiting) look(false);
  }

  member(id: MemberId): MemberRecord | undefined {
    return this.#members.get(id);
  }

  addrOf(copy: CopyId): string | undefined {
    return this.#members.get(partsOf(copy)[0])?.addr;
  }

  /** Whether a partition is known as of a commit. */
  knows(partition: number, number: number): boolean {
    return (this.state.partitions[partition]?.number ?? 0) >= number;
  }

  /** Waits until it is, but not for long. */
  soon(partition: number, number: number): Promise<void> {
    return new Promise((resolve) => {
      const look = (isOver: boolean) => {
        if (!isOver && !this.knows(partition, number)) return;
        cancel();
        this.#waiting.delete(look);
        resolve();
      };
      const cancel = this.#clock.setTimer(this.#patienceMs, () => look(true));
      this.#waiting.add(look);
    });
  }

  close(): void {
    for (const look of this.#waiting) look(true);
  }
}
