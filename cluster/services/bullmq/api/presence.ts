import { detached } from "../../../../kit/context.ts";
import { LISTENER_TTL_MS } from "../core/listeners.ts";
import type { Connection } from "./connection.ts";

/** Announces a `Worker` or `QueueEvents` to its queue's leader, for `getWorkers()` and the dashboard. */
export class Presence {
  /** The id of the queue's last event at the first announcement. */
  readonly lastEventId: Promise<string>;
  isAnnounced: boolean = false;
  readonly #connection: Connection;
  readonly #queue: string;
  readonly #name: string;
  readonly #id: string;
  #cancel: (() => void) | undefined;
  #hasLeft = false;

  constructor(connection: Connection, queue: string, name: string) {
    this.#connection = connection;
    this.#queue = queue;
    this.#name = name;
    this.#id = connection.link().uniqueName();
    this.lastEventId = detached(() => this.#announce());
  }

  /** Call it before the connection closes. */
  leave(): void {
    this.#hasLeft = true;
    this.#cancel?.();
    this.#connection.callUnpaced(this.#queue, "leave", this.#id).catch(() => {});
  }

  #announce(): Promise<string> {
    const { link } = this.#connection;
    const sent = this.#connection.callUnpaced(
      this.#queue,
      "announce",
      this.#id,
      this.#name,
      link().host,
    );
    sent.then(() => {
      this.isAnnounced = true;
      if (this.#hasLeft) return;
      this.#cancel = link().clock.setTimer(LISTENER_TTL_MS / 3, () => void this.#announce());
    }, () => {}); // it is patient, so the connection or the member has closed
    return sent;
  }
}
