import { trimOldest } from "../../kit/pure/trim_oldest.ts";

const MAX_REMEMBERED = 1_024;

/**
 * The sessions whose processes have exited: they announced it, their port refuses connections, or
 * another process has their address. A closed connection is no exit at any protocol level, since
 * proxies close connections, and members replace silent ones.
 */
export class KnownExits {
  readonly #exited = new Set<number>();

  add(session: number): void {
    trimOldest(this.#exited.add(session), MAX_REMEMBERED);
  }

  has(session: number): boolean {
    return this.#exited.has(session);
  }
}
