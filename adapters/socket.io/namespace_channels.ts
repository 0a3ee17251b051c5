import { MessageType } from "socket.io-adapter";
import { MAX_OUTBOX_BYTES, outboxFull } from "../../cluster/services/channels/core/limits.ts";
import type { Subscription } from "../../cluster/services/channels/api/types.ts";
import { type Host, NOT_SENT, type Packet } from "./host.ts";
import { plain } from "./plain.ts";

/** The heap of a held packet beside its payload. */
const PACKET_OVERHEAD_BYTES = 512;

interface Held {
  readonly target: string;
  readonly packet: Packet;
  readonly bytes: number;
}

/** Requests use the namespace's channel, and responses a channel of the requester. */
export class NamespaceChannels {
  readonly #host: Host;
  readonly #namespace: string;
  readonly #subscriptions: Subscription[] = [];
  readonly #subscribed: Promise<void>;
  /** Packets wait for the subscriptions, or a response could be sent before it has a subscriber. */
  readonly #held: Held[] = [];
  readonly #closed = new AbortController();
  #isSubscribing = true;

  constructor(host: Host, namespace: string, uid: string, receive: (packet: Packet) => void) {
    this.#host = host;
    this.#namespace = namespace;
    const closed = this.#closed.signal;
    host.openNamespace(closed);
    const subscribe = async (name: string): Promise<void> => {
      const subscription = await host.subscribe(name, (packet) => {
        // Socket.IO and its users change what they receive, and messages are frozen.
        if (packet.uid !== uid) receive(plain(packet, "message", true).copy);
      }, closed);
      if (subscription !== undefined) this.#subscriptions.push(subscription);
      if (closed.aborted) this.close();
    };
    this.#subscribed = host.ready.then(() => Promise.all([uid, namespace].map(subscribe)))
      .catch((error) => {
        host.report("Socket.IO could not subscribe to the other members", error);
        this.close();
      }).then(() => {
        this.#isSubscribing = false;
        this.#sendHeld();
      });
    void host.joined.then(() => host.state === "ready" || this.#sendHeld());
  }

  close(): void {
    this.#closed.abort();
    for (const subscription of this.#subscriptions.splice(0)) subscription.close();
  }

  /** Counts the reachable servers, including this one. It never rejects. */
  async serverCount(): Promise<number> {
    await this.#host.joined;
    if (this.#host.state !== "ready") return 1;
    await this.#subscribed;
    if (this.#closed.signal.aborted) return 1;
    return await this.#host.channel(this.#namespace).subscriberCount().catch(() => 1);
  }

  /** @param target A namespace, or a server's uid. @throws {Error} When the packet cannot be sent. */
  send(target: string, packet: Packet): void {
    const host = this.#host;
    const { copy, length } = plain(
      packet,
      "message",
      packet.type === MessageType.BROADCAST,
      host.logger,
    );
    if (!this.#isSubscribing || host.state === "local" || host.state === "failed") {
      return host.send(target, copy);
    }
    const bytes = length + PACKET_OVERHEAD_BYTES;
    if (host.heldBytes + bytes > MAX_OUTBOX_BYTES) throw outboxFull();
    host.heldBytes += bytes;
    this.#held.push({ target, packet: copy, bytes });
  }

  #sendHeld(): void {
    for (const { target, packet, bytes } of this.#held.splice(0)) {
      this.#host.heldBytes -= bytes;
      try {
        this.#host.send(target, packet);
      } catch (error) {
        this.#host.report(NOT_SENT, error);
      }
    }
  }
}
