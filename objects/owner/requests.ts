/**
 * What a gate asks of an object, as events: a method, a `fetch`, a new WebSocket.
 *
 * @module
 */
import { detached } from "../../kit/context.ts";
import { guardedAbortController } from "../../kit/guard.ts";
import { type Failure, labelOf } from "../failures.ts";
import { MOST_MESSAGE_BYTES, PATIENCE_MS } from "../limits.ts";
import { assertFits, packed, unpacked } from "../values.ts";
import { CREDIT_BYTES } from "../wire/bodies.ts";
import { encodeError } from "../wire/errors.ts";
import { headersOf, listOf, type Message, type RequestMessage } from "../wire/messages.ts";
import { isPromise, type ObjectEvent } from "./event.ts";
import type { GateEnd } from "./gateway_connection.ts";
import type { Life } from "./activation.ts";
import { headResponse, type RelayedResponse, relayedResponse } from "./response.ts";
import { OwnedSocket } from "./socket.ts";

const HANDLERS = new Set(["fetch", "open", "message", "close", "alarm", "stop"]);

/** The event for a request. */
export function eventOf(gate: GateEnd, request: RequestMessage): ObjectEvent {
  if (request.type === "call") return new CallEvent(gate, request);
  return request.type === "fetch" ? new FetchEvent(gate, request) : new OpenEvent(gate, request);
}

abstract class RequestEvent<Asked extends RequestMessage> {
  readonly isRequest = true;
  readonly isNested: boolean;
  readonly beganMs: number | undefined;
  protected readonly gate: GateEnd;
  protected readonly asked: Asked;

  constructor(gate: GateEnd, asked: Asked) {
    this.gate = gate;
    this.asked = asked;
    this.isNested = asked.ageMs > 0;
    this.beganMs = this.isNested ? gate.owner.clock.now() - asked.ageMs : undefined;
  }

  threw(error: unknown): void {
    this.fail({ type: "threw", id: this.asked.id, ...encodeError(error) });
  }

  refuse(reason: Failure | "moving"): void {
    const { id } = this.asked;
    if (reason === "moving") this.fail({ type: "again", id });
    else this.fail({ type: "failed", id, reason, mayHaveRun: false });
  }

  lose(reason: Failure): void {
    this.fail({ type: "failed", id: this.asked.id, reason, mayHaveRun: true });
  }

  protected warn(message: string, error: unknown): void {
    const { kind, key } = this.asked;
    this.gate.owner.warn(message, { kind, key, error });
  }

  protected fail(message: Message): void {
    this.gate.link.send(message);
  }
}

class CallEvent extends RequestEvent<Message<"call">> implements ObjectEvent {
  run({ handlers }: Life): unknown {
    const { method, args } = this.asked;
    const isReserved = HANDLERS.has(method) || method in Object.prototype;
    const code = isReserved ? undefined : (handlers as Record<string, unknown>)[method];
    if (typeof code === "function") return code.apply(handlers, args.map(unpacked));
    const cause = isReserved ? "that name cannot be called from outside" : "it has no such method";
    throw new TypeError(`Cannot call '${method}' of the object ${labelOf(this.asked)} as ${cause}`);
  }

  returned(value: unknown): string {
    const text = packed(value);
    assertFits("return a result", "it", text.length, MOST_MESSAGE_BYTES);
    return text;
  }

  answer(value: string): void {
    this.gate.link.send({ type: "result", id: this.asked.id, value });
  }
}

class FetchEvent extends RequestEvent<Message<"fetch">> implements ObjectEvent {
  readonly #hangUp = guardedAbortController((error) =>
    this.warn("a listener of request.signal failed", error)
  );
  /** Kept, as Node aborts its signal only while it is not collected. */
  #request: Request | undefined;

  constructor(gate: GateEnd, asked: Message<"fetch">) {
    super(gate, asked);
    gate.hangUps.set(asked.id, () => this.#finish(false));
  }

  run({ handlers }: Life): unknown {
    const { method, url, headers, address } = this.asked;
    const { signal } = this.#hangUp;
    signal.throwIfAborted();
    if (handlers.fetch === undefined) {
      return relayedResponse(new Response("The object has no handler 'fetch'", { status: 501 }));
    }
    const init = {
      method,
      headers: headersOf(headers),
      body: this.#body(),
      signal,
      duplex: "half",
    };
    // A Request derives a signal of its own, whose listeners would be unguarded.
    this.#request = Object.defineProperty(new Request(url, init), "signal", { value: signal });
    const result = handlers.fetch(this.#request, { address });
    const { defer } = this.gate.owner.context;
    const relay = (value: unknown) =>
      method === "HEAD" ? headResponse(relayedResponse(value), defer) : relayedResponse(value);
    return isPromise(result) ? Promise.resolve(result).then(relay) : relay(result);
  }

  /** The body is read from now on, so that a short one waits for the same change as its head, and leaves with it. */
  returned({ status, statusText, headers, body }: RelayedResponse, life: Life): Message<"head"> {
    const { id, method } = this.asked;
    const hasBody = body !== null && method !== "HEAD" && !this.#hangUp.signal.aborted;
    if (hasBody) this.#stream(body, life);
    else body?.cancel().catch(() => {});
    return { type: "head", id, status, statusText, headers: listOf(headers), hasBody };
  }

  answer(head: Message<"head">): void {
    this.gate.link.send(head);
    if (!head.hasBody) this.#finish(true);
  }

  protected override fail(message: Message): void {
    super.fail(message);
    this.#finish(false);
  }

  #body(): BodyInit | null {
    const { id, body } = this.asked;
    if (typeof body !== "string") return body as Uint8Array<ArrayBuffer>;
    if (body !== "stream") return null;
    this.gate.link.send({ type: "credit", id, bytes: CREDIT_BYTES });
    return this.gate.bodies.expect(id).body();
  }

  #stream(body: ReadableStream<Uint8Array>, life: Life): void {
    const { link, bodies, owner } = this.gate;
    const { id } = this.asked;
    let isBroken = false;
    const breakOff = () => {
      if (isBroken) return;
      isBroken = true;
      link.send({ type: "end", id, isWhole: false });
      this.#finish(false);
    };
    let ended = life.stream((isPlanned) => {
      if (isPlanned) ended = owner.clock.setTimer(PATIENCE_MS, breakOff);
      else breakOff();
    });
    const emit = (message: Message<"chunk" | "end">) => {
      const output = (isSaved: boolean) => {
        if (!isSaved) breakOff();
        if (!isBroken) link.send(message);
        if (message.type !== "end") return;
        ended();
        this.#finish(message.isWhole);
      };
      if (life.isGone) output(true);
      else life.output(output);
    };
    bodies.send({ id, body, emit }).credit(CREDIT_BYTES);
  }

  #finish(isWhole: boolean): void {
    if (!this.gate.hangUps.delete(this.asked.id)) return;
    if (!isWhole) detached(() => this.#hangUp.abort());
    const { id, body } = this.asked;
    this.gate.bodies.breakOff(id);
    if (body === "stream" && this.#request === undefined) {
      this.gate.link.send({ type: "cancel", id });
    }
  }
}

/** Throwing is how `open` refuses a client. Errors from bugs and failed I/O have a specific name or a code. */
function isRefusal(error: unknown): boolean {
  try {
    const { name = "Error", code } = Object(error);
    return name === "Error" && code === undefined;
  } catch {
    return false; // a getter threw
  }
}

class OpenEvent extends RequestEvent<Message<"open">> implements ObjectEvent {
  #socket: OwnedSocket | undefined;

  run(life: Life): unknown {
    const { handlers, slot } = life;
    if (!handlers.open && !handlers.message || this.gate.link.isOver) return;
    const { url, headers } = this.asked;
    this.#socket = new OwnedSocket(slot, this.gate, { ...this.asked, data: "" });
    const seen = this.#socket.seenBy(life);
    return handlers.open?.(seen, new Request(url, { headers: headersOf(headers) }));
  }

  returned(): void {
    this.#socket?.keepChanges();
  }

  answer(): void {
    if (this.#socket === undefined) this.#decline(501);
    else this.gate.link.send({ type: "result", id: this.asked.id, value: "" });
  }

  override threw(error: unknown): void {
    if (this.#socket === undefined) return super.threw(error);
    const { kind, key } = this.asked;
    if (isRefusal(error)) {
      this.gate.owner.context.logger.debug("an object refused a socket", { kind, key, error });
    } else this.warn("the 'open' handler of an object failed; the client gets 403", error);
    this.#decline(403);
  }

  protected override fail(message: Message): void {
    this.#socket?.forget();
    super.fail(message);
  }

  #decline(status: number): void {
    const { id } = this.asked;
    this.fail({ type: "head", id, status, statusText: "", headers: [], hasBody: false });
  }
}
