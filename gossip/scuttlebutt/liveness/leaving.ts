import type { NodeRecord } from "../state/record.ts";
import { shuffle } from "../exchange/rotation.ts";
import type { Streams } from "../exchange/streams.ts";
import type { Turn } from "../turn.ts";

/** Number of peers to notify. */
const TARGET_PEERS = 3;

/** Dependencies of {@link Leaving}. */
export interface LeavingOptions {
  readonly turn: Turn;
  readonly streams: Streams;
  readonly self: NodeRecord;
  /** Timeout of one leave message; the whole leave may take twice as long. */
  readonly streamTimeoutMs: number;
}

interface Call {
  readonly operation: number;
  readonly candidates: NodeRecord[];
  readonly until: number;
  active: number;
  acked: number;
  /** Whether a peer that is leaving too has responded. */
  hasMetLeaving: boolean;
  attempted: number;
  reason: string;
}

/** Sends a leave message to three peers concurrently, and to another peer for each that fails or is leaving too. */
export class Leaving {
  readonly #parts: LeavingOptions;
  readonly #calls = new Set<Call>();

  constructor(options: LeavingOptions) {
    this.#parts = options;
  }

  /** Notifies up to three of `peers`. */
  leave(operation: number, peers: readonly NodeRecord[]): void {
    const { turn, streamTimeoutMs } = this.#parts;
    const call: Call = {
      operation,
      candidates: shuffle([...peers], turn),
      until: turn.now + 2 * streamTimeoutMs,
      active: 0,
      acked: 0,
      hasMetLeaving: false,
      attempted: 0,
      reason: "",
    };
    this.#calls.add(call);
    this.#advance(call);
  }

  /** Ends the leaves that timed out. */
  round(): void {
    for (const call of [...this.#calls]) {
      if (call.until <= this.#parts.turn.now) this.#end(call, "timeout");
    }
  }

  #advance(call: Call): void {
    while (call.active + call.acked < TARGET_PEERS && call.candidates.length > 0) {
      call.attempted++;
      this.#send(call, call.candidates.pop()!, undefined);
    }
    if (call.active === 0) this.#end(call, "unreachable");
  }

  /** Sends the leave again from the peer's version, for as long as that advances. */
  #send(call: Call, peer: NodeRecord, from: number | undefined): void {
    call.active++;
    this.#parts.streams.begin("leave", peer.addr, (result) => {
      call.active--;
      if (!this.#calls.has(call)) return;
      if (result.type === "noted" && result.version >= this.#parts.self.version) call.acked++;
      else if (result.type === "noted") {
        call.reason = "it may lack this node's last writes";
        if (result.version > (from ?? -1)) this.#send(call, peer, result.version);
      } else if (result.type === "failed") call.reason = result.reason;
      else if (result.type === "answered") {
        if (result.id === "") call.hasMetLeaving = true;
        else call.acked++;
      }
      this.#advance(call);
    }, from);
  }

  #end(call: Call, cause: "unreachable" | "timeout"): void {
    const { turn } = this.#parts;
    const { operation, acked: count, attempted } = call;
    this.#calls.delete(call);
    // Of nodes that stop together, some have ended already.
    const isLast = attempted === 0 || (call.hasMetLeaving && cause === "unreachable");
    if (count > 0 || isLast) return turn.emit({ type: "done", operation, count });
    const error = `None of ${attempted} peers acknowledged the leave message: ${call.reason}`;
    turn.emit({ type: "failed", operation, cause, error, attempted });
  }
}
