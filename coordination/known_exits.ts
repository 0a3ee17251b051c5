import { trimOldest } from "../kit/pure/trim_oldest.ts";
import type { Connection } from "../transport/rpc/connection.ts";

const MAX_REMEMBERED = 1_024;

/** Tells a process that has exited from one that is blocked or on a lost host, which closes nothing. */
export class KnownExits {
  /** By address: the stream on which a peer last responded to a probe. */
  readonly #streams = new Map<string, { session: number; readonly connection: Connection }>();
  /** By address: the session whose stream the peer closed, until the address responds again. */
  readonly #disconnected = new Map<string, number>();
  readonly #exited = new Set<number>();

  /** Records an exit that is certain. */
  add(session: number): void {
    trimOldest(this.#exited.add(session), MAX_REMEMBERED);
  }

  /** Proxies close connections too, so for a peer this counts only once the session has ended. */
  has(session: number): boolean {
    return this.#exited.has(session) || this.#disconnected.values().some((one) => one === session);
  }

  isCertain(session: number): boolean {
    return this.#exited.has(session);
  }

  /** Records a response to a probe. */
  responded(addr: string, session: number, connection: Connection): void {
    const known = this.#streams.get(addr);
    if (known?.connection === connection) return void (known.session = session);
    const stream = { session, connection };
    this.#disconnected.delete(addr);
    this.#streams.set(addr, stream);
    connection.closeListeners.add(() => {
      this.#streams.delete(addr);
      if (!connection.isClosedByPeer) return;
      trimOldest(this.#disconnected.set(addr, stream.session), MAX_REMEMBERED);
    });
  }
}
