import type { Address, AddressFailure } from "../../strategy.ts";
import { shuffle } from "../exchange/rotation.ts";
import type { StreamResult, Streams } from "../exchange/streams.ts";
import type { Turn } from "../turn.ts";

/** Maximum concurrent streams per join. */
const CONCURRENCY = 4;
/** Successes after which the other addresses only get a packet. */
const TARGET_PEERS = 3;
/** Maximum number of those packets per round. */
const SYNS_PER_ROUND = 10;
/** Maximum join addresses retained as seeds. */
const MAX_SEEDS = 256;

/** Dependencies of {@link Joins}. */
export interface JoinsOptions {
  readonly turn: Turn;
  readonly streams: Streams;
  /** The local address. */
  readonly localAddress: Address;
  /** Starts a packet exchange. */
  readonly syn: (to: Address) => void;
}

interface Call {
  readonly operation: number;
  /** A stack of the indexes of untried addresses. */
  readonly queue: number[];
  readonly addresses: readonly Address[];
  readonly ids: (string | undefined)[];
  readonly failures: AddressFailure[];
  readonly retried: Set<number>;
  waiting: { readonly at: number; readonly index: number }[];
  active: number;
  successes: number;
  ended: boolean;
}

/** Tracks joins in progress, and the seeds to contact again when no peer is left. */
export class Joins {
  readonly #parts: JoinsOptions;
  readonly #calls = new Set<Call>();
  readonly #seeds = new Set<Address>();
  #paced: Address[] = [];

  constructor(options: JoinsOptions) {
    this.#parts = options;
  }

  /** The addresses passed to earlier joins. */
  get seeds(): readonly Address[] {
    return [...this.#seeds];
  }

  /** Joins through `addresses`, four at a time in random order, until three respond. */
  join(operation: number, addresses: readonly Address[]): void {
    const { turn, localAddress } = this.#parts;
    const others = [...new Set(addresses)].filter((address) => address !== localAddress);
    const call: Call = {
      operation,
      addresses: others,
      queue: shuffle(others.map((_, i) => i), turn),
      ids: [],
      failures: [],
      retried: new Set(),
      waiting: [],
      active: 0,
      successes: 0,
      ended: false,
    };
    for (const address of others) this.#keep(address);
    this.#calls.add(call);
    this.#advance(call);
  }

  /** Retries overloaded addresses, and sends a SYN to some of the skipped ones. */
  round(): void {
    const { turn, syn } = this.#parts;
    for (const call of [...this.#calls]) {
      const due = call.waiting.filter(({ at }) => at <= turn.now);
      if (due.length === 0) continue;
      call.waiting = call.waiting.filter(({ at }) => at > turn.now);
      for (const { index } of due) this.#begin(call, index);
    }
    for (const address of this.#paced.splice(0, SYNS_PER_ROUND)) syn(address);
  }

  /** Aborts all joins because the node is leaving. */
  stop(): void {
    this.#paced = [];
    for (const call of [...this.#calls]) this.#end(call, "the node is leaving");
  }

  #advance(call: Call): void {
    while (call.active < CONCURRENCY && call.successes < TARGET_PEERS && call.queue.length > 0) {
      this.#begin(call, call.queue.pop()!);
    }
    if (call.successes >= TARGET_PEERS) {
      const rest = [...call.queue.splice(0), ...call.waiting.map(({ index }) => index)];
      this.#paced.push(...rest.map((index) => call.addresses[index]!));
      this.#end(call);
    } else if (call.active + call.waiting.length === 0) this.#end(call);
  }

  #begin(call: Call, index: number): void {
    const address = call.addresses[index]!;
    call.active++;
    this.#parts.streams.begin("join", address, (result) => {
      call.active--;
      this.#take(call, index, result);
      if (!call.ended) this.#advance(call);
    });
  }

  #take(call: Call, index: number, result: StreamResult): void {
    const { turn } = this.#parts;
    switch (result.type) {
      case "answered":
        call.successes++;
        call.ids[index] = result.id;
        break;
      case "self":
        break;
      case "overloaded":
        if (!call.retried.has(index) && !call.ended) {
          call.retried.add(index);
          const at = turn.now + result.retryMs * (0.5 + turn.random());
          call.waiting.push({ at, index });
          break;
        }
        call.failures.push(failure(call, index, "overloaded", "overloaded"));
        break;
      case "failed":
        call.failures.push(failure(call, index, result.cause, result.reason));
        break;
      case "noted": // only a leave ends so
        break;
      default:
        result satisfies never;
    }
  }

  #end(call: Call, why?: string): void {
    if (call.ended) return;
    call.ended = true;
    this.#calls.delete(call);
    const { operation, successes, failures } = call;
    const { turn } = this.#parts;
    if (successes > 0 || (failures.length === 0 && why === undefined)) {
      const names = Object.freeze([...new Set(call.ids.filter((id) => id !== undefined))]);
      return turn.emit({ type: "done", operation, count: successes, names });
    }
    const error = failures.map(({ address, reason }) => `${address}: ${reason}`).join("; ") || why!;
    turn.emit({
      type: "failed",
      operation,
      cause: "unreachable",
      error,
      failures: Object.freeze([...failures]),
    });
  }

  #keep(address: Address): void {
    this.#seeds.delete(address);
    this.#seeds.add(address);
    if (this.#seeds.size <= MAX_SEEDS) return;
    for (const oldest of this.#seeds) {
      this.#seeds.delete(oldest);
      break;
    }
  }
}

function failure(
  call: Call,
  index: number,
  cause: AddressFailure["cause"],
  reason: string,
): AddressFailure {
  return Object.freeze({ address: call.addresses[index]!, cause, reason });
}
