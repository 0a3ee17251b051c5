/**
 * The owner's proxy for a client's WebSocket. The connection itself is at the gateway.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { assertNoOptions } from "../../../../kit/pure/arguments.ts";
import { misuse } from "../../../../kit/pure/options.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import { decodeMutable } from "../../../store/values.ts";
import type { ObjectSocket } from "../types.ts";
import { assertFits, encodeSized } from "../values.ts";
import type { Message } from "../wire/messages.ts";
import type { Addressee, Payload } from "../wire/deliveries.ts";
import type { Link } from "../wire/link.ts";
import type { ActiveObject, ObjectEvent } from "./event.ts";
import type { Lanes } from "./lanes.ts";
import type { ObjectScope, PartitionScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";
import type { Receipts, Unsent } from "./unsent.ts";

const MAX_DATA_BYTES = 16 * 1024;
/** What a message for one socket takes beside its data, while it awaits a commit and in a link. */
const HELD_OVERHEAD_BYTES = 128;
const LINK_OVERHEAD_BYTES = 8;
/** The codes with which the library closes many sockets at once. */
const BURST_CODES = [1012, 1013];

/** What a socket needs of the connection to its gateway. */
export interface SocketGateway {
  readonly link: Pick<Link, "send" | "deliver" | "isOver">;
  readonly receipts: Receipts;
  readonly sockets: Map<number, OwnedSocket>;
}

/** What a socket needs of its object's slot. */
export interface SocketSlot extends ObjectScope {
  readonly activation:
    | (ActiveObject & { socketHandles: Set<ObjectSocket> | undefined })
    | undefined;
  sockets: Set<OwnedSocket> | undefined;
  readonly lanes: Lanes;
  readonly unsent: Unsent;
  /** Starts the events that have waited for room. */
  onRoom(): void;
  /** Queues a lost event for the next activation, ahead of all others. */
  retry(event: ObjectEvent): void;
}

/** One socket, for as long as this member owns its partition. */
export class OwnedSocket implements Addressee {
  readonly #slot: SocketSlot;
  readonly #services: OwnerServices;
  readonly #partition: PartitionScope;
  readonly id: number;
  readonly resends: boolean;
  /** Replaced when the gateway reconnects. */
  gateway: SocketGateway;
  lastFrame: number = 0;
  sentBytes: number = 0;
  /** Whether the object may send to it. */
  isOpen: boolean = true;
  /** Whether the `close` handler has been called, or must not be. */
  #isCloseHandled = false;
  #data: unknown;
  /** The encoded data that the gateway holds. */
  #syncedData: string;
  #userHandle: SocketHandle | undefined;

  constructor(
    slot: SocketSlot,
    gateway: SocketGateway,
    announced: Pick<Message<"socket">, "socket" | "resends" | "data">,
  ) {
    this.#slot = slot;
    this.#services = slot.services;
    this.#partition = slot.partition;
    this.gateway = gateway;
    this.id = announced.socket;
    this.resends = announced.resends;
    this.#syncedData = announced.data;
    this.#data = announced.data === "" ? undefined : decodeMutable(announced.data);
    gateway.sockets.set(this.id, this);
    (slot.sockets ??= new Set()).add(this);
    slot.activation?.socketHandles?.add(this.handleFor(slot.activation));
  }

  get data(): unknown {
    return this.#data;
  }

  /** The handle for one activation. It throws in a timer that outlives that activation. */
  handleFor(activation: ActiveObject): ObjectSocket {
    return this.#userHandle ??= new SocketHandle(this, activation);
  }

  dropHandle(): void {
    this.#userHandle = undefined;
  }

  /**
   * Sets the data and sends it to the gateway. @throws {TypeError | ClusterError} When it is not
   * plain data, or too large.
   */
  setData(data: unknown): void {
    const text = data === undefined ? "" : encodeSized(
      "set a socket's data",
      this.#slot,
      data,
      MAX_DATA_BYTES,
    );
    this.#data = data;
    if (text === this.#syncedData) return;
    this.#syncedData = text;
    this.#send({ type: "keep", socket: this.id, data: text });
  }

  /** Sends in-place changes of the data to the gateway. */
  syncData(): void {
    try {
      if (typeof this.#data === "object") this.setData(this.#data);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** @throws {ClusterError} `tooLarge`. */
  deliver(activation: ActiveObject, data: string | Uint8Array): void {
    assertFits("send a message", this.#slot, "it", data.length, MAX_MESSAGE_BYTES);
    if (!this.isOpen) return;
    const { unsent } = this.#slot;
    if (unsent.isExcessive) return this.#closeAll();
    const { copies } = this.#services;
    const payload = copies.of(data);
    const heldBytes = HELD_OVERHEAD_BYTES + (copies.wasNew ? data.length : 0);
    this.sentBytes += data.length;
    unsent.add(heldBytes);
    activation.output((isCommitted) => {
      if (isCommitted) this.#write(payload);
      else this.#missed();
      unsent.release(heldBytes);
    });
  }

  #write(payload: Payload): void {
    const { link, receipts } = this.gateway;
    const dataBytes = link.deliver(this, payload) ? Buffer.byteLength(payload.data) : 0;
    receipts.add(this.#slot.unsent, LINK_OVERHEAD_BYTES + dataBytes);
  }

  #closeAll(): void {
    this.#slot.warn(
      "an object's sockets are closed with 1013, as it sends faster than their gateways receive: send less at once",
    );
    for (const socket of this.#slot.sockets!) socket.close(1013, "has too much unsent");
  }

  /** Asks the gateway to close the socket, which reports that like any other close. */
  close(code: number, reason: string): void {
    if (!this.isOpen) return;
    this.#markClosed();
    this.#send({ type: "close", socket: this.id, code, reason });
  }

  /**
   * Dispatches a client's message, and acknowledges it once it is handled and its writes are
   * committed.
   */
  receive(message: Message<"message" | "closed">): void {
    if (this.#partition.phase !== "serving") return; // the gateway keeps it for the next owner
    if (message.type === "closed" && BURST_CODES.includes(message.code)) {
      this.#queueClose(message, false);
    } else this.#dispatch(message);
  }

  /** @param isLocal Whether no gateway would send it to the next owner. A move then waits for it, and it passes a hold. */
  #queueClose(message: Message<"closed">, isLocal: boolean): void {
    const slot = this.#slot, partition = this.#partition, { hold } = partition;
    const generation = isLocal ? hold.handlers.add() : undefined;
    slot.lanes.waitingCloses++;
    const start = (free: () => void): void => {
      const isLast = isLocal || this.gateway.link.isOver;
      if (partition.phase !== "serving" && !(isLast && partition.phase === "draining")) free();
      else if (!slot.sockets!.has(this)) {
        // Another close of this socket has ended, so its slot may be gone.
        this.#acknowledge(message);
        free();
      } else {
        const nowMs = this.#services.clock.now();
        this.#dispatch(message, isLocal ? Math.min(nowMs, hold.startMs) : undefined, free);
      }
      if (--slot.lanes.waitingCloses === 0) slot.onRoom();
      if (generation !== undefined) hold.handlers.remove(generation);
    };
    this.#services.closes.add({ partition, slot, start });
  }

  #acknowledge({ type, sequence }: Message<"message" | "closed">): void {
    this.gateway.link.send({ type: "ack", socket: this.id, sequence });
    if (type === "closed") this.detach();
  }

  #dispatch(
    message: Message<"message" | "closed">,
    chainStartMs?: number,
    free?: () => void,
  ): void {
    const slot = this.#slot;
    const acknowledge = () => {
      this.#acknowledge(message);
      free?.();
    };
    const event: ObjectEvent = {
      chainStartMs,
      isRequest: false,
      // The messages of a lost socket are ignored, and no gateway would send its end again.
      lane: chainStartMs === undefined ? "socket" : undefined,
      isClose: message.type === "closed",
      isLocal: chainStartMs !== undefined,
      run: (activation: ActiveObject) => this.#handle(activation, message),
      // After a crash only a socket that stays open needs its data.
      returned: () => this.resends && this.syncData(),
      complete: acknowledge,
      threw: (error: unknown) => {
        this.#fail(error);
        acknowledge();
      },
      refuse: () => free?.(),
      lose: () => {
        if (message.type === "closed") acknowledge();
        else if (!this.resends) this.lose();
        else if (this.#partition.phase === "serving") slot.retry(event);
      },
    };
    slot.dispatch(event);
  }

  /** Closes the socket without waiting for its gateway. */
  lose(code = 1012): void {
    if (this.gateway.sockets.get(this.id) !== this) return;
    this.gateway.sockets.delete(this.id);
    this.#markClosed();
    this.gateway.link.send({ type: "lose", socket: this.id });
    if (this.#partition.phase === "starting") return this.detach();
    if (this.#partition.phase !== "serving") return;
    this.#queueClose({ type: "closed", socket: this.id, sequence: 0, code, reason: "" }, true);
  }

  /** Removes the socket without notifying the object or the gateway. */
  detach(): void {
    this.#markClosed();
    this.#isCloseHandled = true;
    if (this.gateway.sockets.get(this.id) === this) this.gateway.sockets.delete(this.id);
    if (this.#slot.sockets!.delete(this)) this.#slot.advance();
  }

  #handle(activation: ActiveObject, message: Message<"message" | "closed">): unknown {
    const { handlers } = activation;
    if (message.type === "message") {
      return this.isOpen && handlers.message?.(this.handleFor(activation), message.data);
    }
    if (this.#isCloseHandled) return;
    this.#isCloseHandled = true;
    this.#markClosed();
    return handlers.close?.(this.handleFor(activation), message.code, message.reason);
  }

  #send(message: Message<"keep" | "close">): void {
    const output = (isCommitted: boolean) =>
      isCommitted ? this.gateway.link.send(message) : this.#missed();
    if (this.#slot.activation === undefined) output(true);
    else this.#slot.activation.output(output);
  }

  /** Something for the client was dropped. */
  #missed(): void {
    if (!this.resends || !this.isOpen) this.lose();
  }

  #fail(error: unknown): void {
    this.#slot.warn("a socket is closed with 1011, as its object's handler failed", { error });
    this.close(1011, "");
  }

  #markClosed(): void {
    this.isOpen = false;
    if (this.#userHandle !== undefined) {
      this.#slot.activation?.socketHandles?.delete(this.#userHandle);
    }
  }
}

class SocketHandle implements ObjectSocket {
  readonly #socket: OwnedSocket;
  readonly #activation: ActiveObject;

  constructor(socket: OwnedSocket, activation: ActiveObject) {
    this.#socket = socket;
    this.#activation = activation;
  }

  get data(): unknown {
    return this.#socket.data;
  }

  set data(data: unknown) {
    this.#activation.assertActive("set a socket's data");
    this.#socket.setData(data);
  }

  send(data: string | Uint8Array, options?: unknown): void {
    const action = "send a message";
    assertNoOptions(action, options);
    const activation = this.#activation;
    activation.assertActive(action);
    if (typeof data !== "string" && !(data instanceof Uint8Array)) {
      throw new TypeError(misuse(action, "it must be a string or a Uint8Array", data));
    }
    this.#socket.deliver(activation, data);
  }

  close(code = 1000, reason = ""): void {
    const action = "close a socket";
    this.#activation.assertActive(action);
    const isIn = (from: number, to: number) => Number.isInteger(code) && code >= from && code <= to;
    if (!isIn(1000, 1003) && !isIn(1007, 1014) && !isIn(3000, 4999)) {
      throw new RangeError(
        misuse(action, "'code' must be 1000-1003, 1007-1014 or 3000-4999", code),
      );
    }
    if (typeof reason !== "string" || Buffer.byteLength(reason) > 123) {
      throw new RangeError(
        misuse(action, "'reason' must be a string of at most 123 bytes", reason),
      );
    }
    this.#socket.close(code, reason);
  }
}
