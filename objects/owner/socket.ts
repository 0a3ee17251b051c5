/**
 * A client's WebSocket as its object's owner has it. The gate has the real one.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { misuse } from "../../kit/pure/options.ts";
import { MOST_MESSAGE_BYTES } from "../limits.ts";
import type { ObjectSocket } from "../types.ts";
import { assertFits, packed, sizeOf, unpacked } from "../values.ts";
import type { Message } from "../wire/messages.ts";
import type { GateEnd } from "./gateway_connection.ts";
import type { Life } from "./activation.ts";
import type { Slot } from "./slot.ts";

const MOST_DATA_BYTES = 16 * 1024;

/** One socket during a reign. */
export class OwnedSocket {
  readonly slot: Slot;
  readonly id: number;
  readonly resends: boolean;
  /** Another one when the gate comes back on a new link. */
  gate: GateEnd;
  /** Whether the object may send to it. */
  isOpen: boolean = true;
  /** Whether the object was told of its end, or is never to be. */
  #isTold = false;
  #data: unknown;
  /** The data as the gate has it. */
  #keptText: string;
  #seen: SeenSocket | undefined;

  constructor(
    slot: Slot,
    gate: GateEnd,
    told: Pick<Message<"socket">, "socket" | "resends" | "data">,
  ) {
    this.slot = slot;
    this.gate = gate;
    this.id = told.socket;
    this.resends = told.resends;
    this.#keptText = told.data;
    this.#data = told.data === "" ? undefined : structuredClone(unpacked(told.data)); // not frozen
    gate.sockets.set(this.id, this);
    (slot.sockets ??= new Set()).add(this);
    slot.life?.shownSockets?.add(this.seenBy(slot.life));
  }

  get data(): unknown {
    return this.#data;
  }

  /** What one life of the object has of it; useless to a timer that outlasts that life. */
  seenBy(life: Life): ObjectSocket {
    return this.#seen ??= new SeenSocket(this, life);
  }

  forgetLife(): void {
    this.#seen = undefined;
  }

  /** Sets the data, and has the gate keep it. @throws {TypeError | ClusterError} When it cannot be kept. */
  keep(data: unknown): void {
    const text = packed(data);
    const isNew = text !== this.#keptText;
    if (isNew) assertFits("keep a socket's data", "it", sizeOf(text), MOST_DATA_BYTES);
    this.#data = data;
    if (!isNew) return;
    this.#keptText = text;
    this.#send({ type: "keep", socket: this.id, data: text });
  }

  /** Has the gate keep what was changed inside the data. */
  keepChanges(): void {
    try {
      if (typeof this.#data === "object") this.keep(this.#data);
    } catch (error) {
      this.#fail(error);
    }
  }

  deliver(life: Life, data: string | Uint8Array): void {
    if (!this.isOpen) return;
    life.output((isSaved) => isSaved ? this.gate.link.deliver(this.id, data) : this.#missed());
  }

  /** Has the gate close it, which then tells of that as of any other end. */
  close(code: number, reason: string): void {
    if (!this.isOpen) return;
    this.#hide();
    this.#send({ type: "close", socket: this.id, code, reason });
  }

  /** Gives the object what the client did. The gate hears when that is done and saved. */
  receive(message: Message<"message" | "closed">): void {
    const { slot } = this;
    if (slot.reign.phase !== "serving") return; // the gate keeps it for the next owner
    const acknowledge = () => {
      this.gate.link.send({ type: "ack", socket: this.id, sequence: message.sequence });
      if (message.type === "closed") this.forget();
    };
    const event = {
      beganMs: undefined,
      isRequest: false,
      run: (life: Life) => this.#handle(life, message),
      // After a crash only a socket that stays open needs its data.
      returned: () => this.resends && this.keepChanges(),
      answer: acknowledge,
      threw: (error: unknown) => {
        this.#fail(error);
        acknowledge();
      },
      refuse: () => {},
      lose: () => {
        if (message.type === "closed") acknowledge();
        else if (!this.resends) this.lose();
        else if (slot.reign.phase === "serving") slot.retry(event);
      },
    };
    slot.dispatch(event);
  }

  /** Ends it without a word of its gate. */
  lose(code = 1012): void {
    if (this.gate.sockets.get(this.id) !== this) return;
    this.gate.sockets.delete(this.id);
    this.#hide();
    this.gate.link.send({ type: "lose", socket: this.id });
    if (this.slot.reign.phase === "beginning") return this.forget();
    this.receive({ type: "closed", socket: this.id, sequence: 0, code, reason: "" });
  }

  /** Takes it away, and tells nobody. */
  forget(): void {
    this.#hide();
    this.#isTold = true;
    if (this.gate.sockets.get(this.id) === this) this.gate.sockets.delete(this.id);
    if (this.slot.sockets!.delete(this)) this.slot.advance();
  }

  #handle(life: Life, message: Message<"message" | "closed">): unknown {
    const { handlers } = life;
    if (message.type === "message") {
      return this.isOpen && handlers.message?.(this.seenBy(life), message.data);
    }
    if (this.#isTold) return;
    this.#isTold = true;
    this.#hide();
    return handlers.close?.(this.seenBy(life), message.code, message.reason);
  }

  #send(message: Message<"keep" | "close">): void {
    const output = (isSaved: boolean) => isSaved ? this.gate.link.send(message) : this.#missed();
    if (this.slot.life === undefined) output(true);
    else this.slot.life.output(output);
  }

  /** Something for the client was dropped. */
  #missed(): void {
    if (!this.resends || !this.isOpen) this.lose();
  }

  #fail(error: unknown): void {
    this.slot.warn("a socket is closed with 1011, as its object failed on it", { error });
    this.close(1011, "");
  }

  #hide(): void {
    this.isOpen = false;
    if (this.#seen !== undefined) this.slot.life?.shownSockets?.delete(this.#seen);
  }
}

class SeenSocket implements ObjectSocket {
  readonly #socket: OwnedSocket;
  readonly #life: Life;

  constructor(socket: OwnedSocket, life: Life) {
    this.#socket = socket;
    this.#life = life;
  }

  get data(): unknown {
    return this.#socket.data;
  }

  set data(data: unknown) {
    this.#life.assertLives("keep a socket's data");
    this.#socket.keep(data);
  }

  send(data: string | Uint8Array): void {
    const action = "send a message";
    const life = this.#life;
    life.assertLives(action);
    if (typeof data !== "string" && !(data instanceof Uint8Array)) {
      throw new TypeError(misuse(action, "it must be a string or a Uint8Array", data));
    }
    assertFits(action, "it", data.length, MOST_MESSAGE_BYTES);
    this.#socket.deliver(
      life,
      typeof data === "string" ? data : life.slot.reign.owner.copyOf(data),
    );
  }

  close(code = 1000, reason = ""): void {
    const action = "close a socket";
    this.#life.assertLives(action);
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
