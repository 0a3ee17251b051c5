/**
 * Runs the collections of the partitions that a member leads, and deletes their garbage.
 *
 * @module
 */
import type { ComponentKey } from "../../../coordination/components.ts";
import { hasFeature } from "../../../coordination/core/features.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import {
  type Hosted,
  type HostingService,
  type LedPartition,
  ProcedureHost,
  type ProcedureKind,
  serveProcedure,
} from "../../../member/procedures/procedure_host.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { describeConsumer } from "../../../store/core/memory/consumers.ts";
import { COLLECTIONS, namespaceOf } from "../../../store/core/keys.ts";
import type { Operation } from "../../../store/core/operation.ts";
import type { Procedure } from "../../../store/core/procedure.ts";
import { FAILURES } from "../core/commands.ts";
import type { ListIds } from "../core/list.ts";
import { Collections, longestItemIn } from "../core/partition.ts";
import { Sweeps } from "./sweeps.ts";

const SERVICE: ComponentKey<HostingService> = { name: "collections" };
const KIND: ProcedureKind = {
  group: COLLECTIONS,
  loadSubject: "loading lists and sets",
  callSubject: "a call of a list or set",
  isEager: false,
  loadsUncommitted: true,
};

/** Lets a member lead collections, even if its program does not use them. */
export function serveCollections(context: StoreContext): void {
  const sweeps = new Sweeps(context);
  serveProcedure(context, KIND, SERVICE, () => ({
    host: new ProcedureHost(context, KIND, function* (led) {
      const leader = new CollectionsLeader(context, led, sweeps);
      yield* leader.core.load();
      return leader;
    }),
  }));
}

/** A leader's ids count up from a random number. */
function listIdsOf(context: StoreContext): ListIds {
  let last: number | undefined;
  return {
    get cluster(): string | undefined {
      return hasFeature(context.state, "listIds") ? context.state.cluster : undefined;
    },
    next(): string {
      const { random } = context;
      last ??= Math.floor(random() * 2 ** 26) * 2 ** 26 + Math.floor(random() * 2 ** 26);
      return (++last).toString(36);
    },
  };
}

class CollectionsLeader implements Hosted {
  readonly core: Collections;
  readonly procedure: Procedure;
  readonly #context: StoreContext;
  readonly #led: LedPartition;
  readonly #sweeps: Sweeps;
  /** The namespaces that have had garbage since the running sweep began. */
  readonly #littered = new Set<string>();
  /** The sweep waits for the end of the load, which must not miss an item. */
  #isSweeping = true;
  #sweepStartMs: number;

  constructor(context: StoreContext, led: LedPartition, sweeps: Sweeps) {
    this.#context = context;
    this.#led = led;
    this.#sweeps = sweeps;
    this.#sweepStartMs = context.clock.now();
    const core = this.core = new Collections(
      led.leader.core.tail,
      listIdsOf(context),
      (headerKey) => {
        this.#littered.add(namespaceOf(headerKey));
        this.#sweepSoon();
      },
    );
    this.procedure = {
      call: (operation, now, isFull) => core.call(operation, now, isFull),
      query: (operation, now) => core.query(operation, now),
      dependencies: core,
      grows: (operation) => core.grows(operation),
      valueLengthOf: longestItemIn,
      expectsRoom: ({ key, ttlMs: ageMs }) => {
        // The call may be pipelined behind a deletion whose sweep has not begun.
        this.#reportSweep();
        // The release before sends no age, so nothing would end its wait.
        return ageMs > 0 && sweeps.mayRelieve(namespaceOf(key), ageMs);
      },
      isEmptying: () => this.#isSweeping && !core.hasBodies,
      budgetKeyOf: ({ key }) => key,
      respond: (_, result) => result,
      abort: (_, thrown) => thrown === undefined ? FAILURES.tooLarge : FAILURES.bug,
    };
  }

  start(): void {
    this.#isSweeping = false;
    this.#sweepSoon();
  }

  close(): void {}

  describe({ key }: Operation): Record<string, unknown> {
    return { of: describeConsumer(namespaceOf(key)) };
  }

  #sweepSoon(): void {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    this.#sweepStartMs = this.#context.clock.now();
    this.#context.defer(() => void this.#sweep().catch(this.#context.fail));
  }

  /** Calls that add items may have deleted all garbage, and then no room is to be expected. */
  #reportSweep(): void {
    if (this.#context.data.budget.pressures.size === 0) return;
    if (this.core.nextGarbage().length > 0) this.#sweeps.report(this.#littered, this.#sweepStartMs);
  }

  /** Each slice waits for the commit of the last, so that followers get the deletions in slices too. */
  async #sweep(): Promise<void> {
    const { clock, local } = this.#context;
    const { leader, isCurrent } = this.#led;
    // The report precedes the response to the deletion.
    if (isCurrent()) this.#reportSweep();
    // A leader discards no key that has an uncommitted change, and none without its lease.
    for (;;) {
      const isSettled = await leader.settled();
      if (!isCurrent()) return;
      const keys = this.core.nextGarbage();
      if (!isSettled) await pause(clock, local.timing.checkMs);
      else if (keys.length === 0) break;
      else {
        this.#sweeps.report(this.#littered, this.#sweepStartMs);
        leader.step({ type: "discard", keys });
      }
    }
    this.#littered.clear();
    this.#isSweeping = false;
  }
}
