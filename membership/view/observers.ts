/**
 * Observers of the peer list, each at its own pace.
 *
 * @module
 */
import { type Peer, samePeer } from "../../shard/peer.ts";
import { assertFunction } from "../../kit/pure/arguments.ts";

/**
 * Called with the whole current peer list after it changed. Returning `false` ends the observation; anything else keeps it.
 * While an asynchronous observer is busy, newer lists replace each other, and it gets the latest one next.
 */
export type Observer = (
  peers: readonly Peer[],
) => boolean | void | PromiseLike<boolean | void>;

interface Observation {
  readonly observer: Observer;
  busy: boolean;
  /** The queue, of length 1. */
  next: readonly Peer[] | undefined;
  delivered: readonly Peer[] | undefined;
}

/** Callbacks of {@link Observers}. */
export interface ObserversHost {
  /** Called before an observer runs. The returned function is called when it finishes. */
  updateStarted(): () => void;
  /** An observer threw or rejected. It remains registered. */
  failed(error: unknown): void;
}

/** The observers of one node. */
export class Observers {
  readonly #observations = new Set<Observation>();
  readonly #host: ObserversHost;
  #stopped = false;

  /** Creates an empty set. */
  constructor(host: ObserversHost) {
    this.#host = host;
  }

  get size(): number {
    return this.#observations.size;
  }

  /**
   * Adds an observer, treating the current list as delivered. Returns a function that removes it.
   *
   * @throws {TypeError} When it is not a function.
   */
  add(observer: Observer, current: readonly Peer[]): () => void {
    assertFunction("observe", "observer", observer);
    const observation = { observer, busy: false, next: undefined, delivered: current };
    if (!this.#stopped) this.#observations.add(observation);
    return () => void this.#observations.delete(observation);
  }

  /** Notifies all observers of a new list. */
  notify(peers: readonly Peer[]): void {
    for (const observation of [...this.#observations]) {
      observation.next = peers;
      if (!observation.busy) this.#deliver(observation);
    }
  }

  /** Removes all observers. Calls in progress finish. */
  stop(): void {
    this.#stopped = true;
    this.#observations.clear();
  }

  #deliver(observation: Observation): void {
    while (observation.next !== undefined && this.#observations.has(observation)) {
      const peers = observation.next;
      observation.next = undefined;
      if (observation.delivered !== undefined && samePeers(observation.delivered, peers)) continue;
      observation.delivered = peers;
      // An observer may change the cluster before it returns; `busy` prevents re-entrant calls.
      observation.busy = true;
      const updated = this.#host.updateStarted();
      let outcome: ReturnType<Observer> | undefined = undefined;
      try {
        outcome = observation.observer(peers);
      } catch (error) {
        this.#host.failed(error);
      }
      if (typeof outcome === "object" && outcome !== null) {
        const failed = (error: unknown) => this.#host.failed(error);
        void Promise.resolve(outcome).catch(failed).then((keep) => {
          updated();
          observation.busy = false;
          if (keep === false) this.#observations.delete(observation);
          this.#deliver(observation);
        });
        return;
      }
      updated();
      observation.busy = false;
      if (outcome === false) this.#observations.delete(observation);
    }
  }
}

/**
 * Wraps an observer so that it runs only when the participants, their addresses or their tags change. Viewers
 * and terminating nodes are ignored. The initial set is empty. Use each wrapper with one node only.
 *
 * @example Usage
 * ```ts
 * import { participantObserver } from "@ck/cluster/membership";
 * import { assertEquals } from "@std/assert";
 *
 * const seen: string[] = [];
 * const observer = participantObserver((peers) => void seen.push(peers.map((p) => p.name).join()));
 * const a = { name: "a", addr: "10.0.0.1:80", self: true, state: "participant" } as const;
 * const b = { name: "b", addr: "10.0.0.2:80", self: false, state: "viewer" } as const;
 * observer([a]);
 * observer([a, b]); // a new viewer does not change the participants
 * observer([a, { ...b, state: "participant" }]);
 *
 * assertEquals(seen, ["a", "a,b"]);
 * ```
 *
 * @param observer Receives the full peer list, as in ckit.
 */
export function participantObserver(observer: Observer): Observer {
  let last: readonly Peer[] = [];
  return (peers) => {
    const participants = peers.filter((peer) => peer.state === "participant");
    if (samePeers(last, participants)) return true;
    last = participants;
    return observer(peers);
  };
}

/** Whether two sorted lists are equal. */
export function samePeers(a: readonly Peer[], b: readonly Peer[]): boolean {
  if (a === b) return true;
  return a.length === b.length && a.every((peer, i) => samePeer(peer, b[i]!));
}
