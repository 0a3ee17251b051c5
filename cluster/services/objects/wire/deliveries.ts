/**
 * Joins the messages of one turn that have the same data, so that each crosses a link once.
 *
 * @module
 */
import type { Message } from "./messages.ts";

/** The socket that a message is for. */
export interface Addressee {
  readonly id: number;
  /** The number of the latest frame with a message for it, or 0 on a new link. */
  lastFrame: number;
}

/** Equal data that is in one payload is sent once. */
export interface Payload {
  readonly data: string | Uint8Array;
}

interface Frame {
  readonly number: number;
  readonly message: Message<"deliver">;
}

/** A reference to shorter data would save little. */
const MIN_SHARED_LENGTH = 64;

/** A client cannot tell whether its message has overtaken one of these. */
const OVERTAKEN: ReadonlySet<Message["type"]> = new Set([
  "deliver",
  "keep",
  "close",
  "ack",
  "result",
  "confirmOutput",
]);

/** The `deliver` frames that wait in one link, and that later messages may still join. */
export class Deliveries {
  /** The frames of each payload, in their order. */
  readonly #frames = new Map<Payload, Frame[]>();
  /** All frames of each payload that the receiver could keep. */
  readonly #shareable = new Map<Payload, Message<"deliver">[]>();
  #lastFrame = 0;

  /** Whether a payload's data is about to be sent, and will serve its further frames. */
  shares(payload: Payload): boolean {
    return this.#shareable.has(payload);
  }

  /** Returns a new frame, unless the message can join one that is not before the socket's last. */
  add(socket: Addressee, payload: Payload): Message<"deliver"> | undefined {
    const frames = this.#frames.get(payload);
    const frame = frames && firstFrom(frames, socket.lastFrame);
    if (frame !== undefined) {
      socket.lastFrame = frame.number;
      return void frame.message.sockets.push(socket.id);
    }
    const message: Message<"deliver"> = {
      type: "deliver",
      sockets: [socket.id],
      data: payload.data,
    };
    const added = { number: socket.lastFrame = ++this.#lastFrame, message };
    if (frames === undefined) this.#frames.set(payload, [added]);
    else frames.push(added);
    if (payload.data.length >= MIN_SHARED_LENGTH) {
      const all = this.#shareable.get(payload);
      if (all === undefined) this.#shareable.set(payload, [message]);
      else all.push(message);
    }
    return message;
  }

  /** Keeps later data from overtaking a message that is about to be sent. */
  precede({ type }: Message): void {
    if (this.#frames.size > 0 && !OVERTAKEN.has(type)) this.#frames.clear();
  }

  /** Rewrites a turn's messages, so that data which several frames need is in one. */
  sharing(messages: readonly Message[]): readonly Message[] {
    const shared: Message[] = [], indexes = new Map<Message, number>();
    for (const [{ data }, frames] of this.#shareable) {
      if (frames.length === 1) continue;
      for (const frame of frames) indexes.set(frame, shared.length);
      shared.push({ type: "shareData", data });
    }
    if (shared.length === 0) return messages;
    const rewritten = messages.map((one): Message =>
      one.type === "deliver" && indexes.has(one)
        ? { type: "deliverShared", sockets: one.sockets, index: indexes.get(one)! }
        : one
    );
    return [...shared, ...rewritten, { type: "forgetData" }];
  }

  clear(): void {
    if (this.#frames.size > 0) this.#frames.clear();
    if (this.#shareable.size > 0) this.#shareable.clear();
  }
}

function firstFrom(frames: readonly Frame[], number: number): Frame | undefined {
  let low = 0;
  for (let high = frames.length; low < high;) {
    const middle = (low + high) >> 1;
    if (frames[middle]!.number < number) low = middle + 1;
    else high = middle;
  }
  return frames[low];
}
