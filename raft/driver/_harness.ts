/**
 * Time and turns by hand, for tests of the driver's parts.
 *
 * @module
 */
import type { RaftInput } from "../core/contract.ts";
import type { Pending, ProposalSink } from "./pending.ts";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";

/** A clock, an event loop and ears for what is fed. */
export class Bench {
  readonly fed: RaftInput[] = [];

  #deferred: (() => void)[] = [];
  #token = 0;

  readonly clock: VirtualClock = new VirtualClock(0);
  readonly defer = (callback: () => void): void => void this.#deferred.push(callback);
  readonly feed = (input: RaftInput): void => void this.fed.push(input);
  readonly token = (): number => ++this.#token;

  /** Timers that are set. */
  get timers(): number {
    return this.clock.pending;
  }

  /** Ends this turn of the event loop. */
  turn(): void {
    for (const callback of this.#deferred.splice(0)) callback();
  }

  /** Lets time pass, timer by timer. */
  pass(ms: number): void {
    this.clock.run(ms);
  }
}

/** A proposal that notes its end in `told`. */
export function noted(
  name: string,
  told: string[],
  over: Partial<Pending<string>> = {},
): Pending<string> {
  const sink: ProposalSink<string> = {
    committed: (index, result) => told.push(`${name}@${index}=${String(result)}`),
    failed: (outcome, reason) => told.push(`${name} ${outcome} ${reason}`),
  };
  return {
    data: new Uint8Array(10),
    sink,
    enqueueBy: Infinity,
    doneBy: Infinity,
    settled: false,
    appended: false,
    ...over,
  };
}
