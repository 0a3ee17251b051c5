// @ts-nocheck: test code
/**
 * A manual clock and event loop for tests of the driver's components.
 *
 * @module
 */
import type { RaftInput } from "../core/contract.ts";
import type { Pending, ProposalSink } from "./pending.ts";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";

/** Controls time and deferred callbacks, and records the core's inputs. */
export class Bench {
  readonly fed: RaftInput[] = [];

  #deferred: (() => void)[] = [];
  #token = 0;

  readonly clock: VirtualClock = new VirtualClock(0);
  readonly defer = (callback: () => void): void => void this.#deferred.push(callback);
  readonly feed = (input: RaftInput): void => void this.fed.push(input);
  readonly token = (): number => ++this.#token;

  /** The number of armed timers. */
  get timers(): number {
    return this.clock.pending;
  }

  /** Ends this turn of the event loop. */
  turn(): void {
    for (const callback of this.#deferred.splice(0)) callback();
  }

  /** Advances time, firing timers in order. */
  pass(ms: number): void {
    this.clock.run(ms);
  }
}

/** Returns a proposal that records its outcome in `outcomes`. */
export function recordingProposal(
  name: string,
  outcomes: string[],
  over: Partial<Pending<string>> = {},
): Pending<string> {
  const sink: ProposalSink<string> = {
    committed: (index, result) => outcomes.push(`${name}@${index}=${String(result)}`),
    failed: (outcome, reason) => outcomes.push(`${name} ${outcome} ${reason}`),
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
