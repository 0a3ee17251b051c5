import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { hintOf } from "../../../transport/http2/protocol.ts";
import { UnreachableError } from "../../../transport/transport.ts";

const MAX_ADDRESSES = 64;

/** After a seed has refused a starting member's secret, another has this long to accept it. The first may be the misconfigured one. */
export const SECRET_GRACE_MS = 5_000;

/** Addresses whose server runs, but responds with an HTTP error instead of opening a stream. */
export class Rejections {
  readonly #messages = new Map<string, string>();
  readonly #hasOwnPort: boolean;

  /** @param hasOwnPort Whether this member mounts no routes, so that a web server is more likely at a wrong port. */
  constructor(hasOwnPort: boolean = false) {
    this.#hasOwnPort = hasOwnPort;
  }

  /** Records the outcome of a dial. Without an HTTP status in `error`, it forgets the address. @returns Whether the address has a new status. */
  record(addr: string, error?: unknown): boolean {
    const before = this.#messages.get(addr);
    if (error instanceof UnreachableError && error.status !== undefined) {
      this.#messages.set(addr, (this.reworded(error) as Error).message);
      trimOldest(this.#messages, MAX_ADDRESSES);
    } else this.#messages.delete(addr);
    return this.#messages.has(addr) && this.#messages.get(addr) !== before;
  }

  /** Returns a dial's error, with the wording of {@link messages} if it has an HTTP status. */
  reworded(error: unknown): unknown {
    if (!(error instanceof UnreachableError) || error.status === undefined) return error;
    const { address, status } = error;
    return this.#hasOwnPort
      ? new UnreachableError(address, withPortFirst(error), { status })
      : error;
  }

  /** The status code and its remedy, by address. */
  get messages(): ReadonlyMap<string, string> {
    return this.#messages;
  }
}

/** 503 comes from a member that is starting or stopping, and 421 from one behind a proxy. */
function withPortFirst({ address, status, message }: UnreachableError): string {
  if (status === 503 || status === 421) return message;
  return `${address} answered ${status}, so it is probably a web server's port: use that member's own port, 7946 by default. If it is mounted there${
    hintOf(status!)
  }`;
}
