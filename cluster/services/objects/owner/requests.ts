/**
 * Turns a gateway's requests into events: method calls, `fetch` and new WebSockets.
 *
 * @module
 */
import { detached } from "../../../../kit/context.ts";
import { guardedAbortController } from "../../../../kit/guard.ts";
import { inSpan } from "../../../../kit/tracing.ts";
import { headersOf, listOf } from "../../../../transport/server/headers.ts";
import { MAX_HOP_MS } from "../chain.ts";
import { type Failure, labelOf, unknownMethodMessage } from "../failures.ts";
import { MAX_GREETING_BYTES, WAITING_AFTER_MS } from "../history_size.ts";
import { REQUEST_TIMEOUT_MS } from "../limits.ts";
import { callRule, decodeOptional, encodeOptional } from "../values.ts";
import { type Channel, CREDIT_BYTES } from "../wire/bodies.ts";
import { encodeError } from "../../../member/relay/errors.ts";
import type { Message, RequestMessage } from "../wire/messages.ts";
import { type ActiveObject, isPromise, type Lane, type ObjectEvent } from "./event.ts";
import { headResponse, type RelayedResponse, relayedResponse } from "./response.ts";
import { OwnedSocket, type SocketGateway, type SocketSlot } from "./socket.ts";
import type { OwnerServices } from "./services.ts";

const HANDLERS = new Set(["fetch", "open", "message", "close", "alarm", "stop"]);

/** The connection on which a request arrived. */
export interface RequestOrigin extends Channel, Pick<SocketGateway, "sockets" | "receipts"> {
  readonly services: OwnerServices;
  /** For each `fetch` in progress, the function to call when its client disconnects. */
  readonly activeFetches: Map<number, () => void>;
}

/** Creates the event for a request. `slotOf` is called only when the event runs. */
export function eventOf(
  gateway: RequestOrigin,
  request: RequestMessage,
  slotOf: () => SocketSlot,
): ObjectEvent {
  if (request.type === "call") return new CallEvent(gateway, request);
  return request.type === "fetch"
    ? new FetchEvent(gateway, request)
    : new OpenEvent(gateway, request, slotOf);
}

abstract class RequestEvent<Incoming extends RequestMessage> {
  readonly isRequest = true;
  readonly isNested: boolean;
  readonly chainStartMs: number | undefined;
  protected readonly gateway: RequestOrigin;
  protected readonly services: OwnerServices;
  protected readonly request: Incoming;

  constructor(gateway: RequestOrigin, request: Incoming) {
    this.gateway = gateway;
    this.services = gateway.services;
    this.request = request;
    this.isNested = request.ageMs > 0;
    this.chainStartMs = this.isNested
      ? this.services.clock.now() - request.ageMs - MAX_HOP_MS
      : undefined;
  }

  get bytes(): number {
    const request: RequestMessage = this.request;
    const parts = request.type === "call"
      ? [request.method, ...request.args]
      : [request.url, ...request.headers, request.type === "fetch" ? request.body : ""];
    return parts.reduce((sum, { length }) => sum + length, 0);
  }

  threw(error: unknown): void {
    this.fail({ type: "threw", id: this.request.id, ...encodeError(error) });
  }

  refuse(reason: Failure | "moving"): void {
    const { id } = this.request;
    if (reason === "moving") this.fail({ type: "again", id });
    else this.fail({ type: "failed", id, reason, mayHaveRun: false });
  }

  lose(reason: Failure): void {
    this.fail({ type: "failed", id: this.request.id, reason, mayHaveRun: true });
  }

  protected warn(message: string, error: unknown): void {
    const { kind, key } = this.request;
    this.services.warn(message, { kind, key, error });
  }

  protected fail(message: Message): void {
    this.gateway.link.send(message);
  }
}

class CallEvent extends RequestEvent<Message<"call">> implements ObjectEvent {
  /** A handler's call never waits for room, which the chains that wait for it may have taken. */
  readonly lane: Lane = this.isNested ? "nested" : "call";

  run(activation: ActiveObject): unknown {
    const { kind, method, trace } = this.request;
    if (!trace) return this.#run(activation);
    return inSpan({ service: kind, method, parent: trace }, () => this.#run(activation));
  }

  #run({ handlers }: ActiveObject): unknown {
    const { method, args } = this.request;
    const isReserved = HANDLERS.has(method) || method in Object.prototype;
    const code = isReserved ? undefined : (handlers as Record<string, unknown>)[method];
    if (typeof code === "function") return code.apply(handlers, args.map(decodeOptional));
    const label = labelOf(this.request);
    if (isReserved) {
      throw new TypeError(
        `Cannot call '${method}' of the object ${label} as that name cannot be called from outside`,
      );
    }
    this.services.reportUnknownMethod(this.request.kind, method);
    throw new TypeError(unknownMethodMessage(label, method));
  }

  returned(value: unknown): string {
    const rule = callRule(this.request, this.request.method, "result");
    return encodeOptional(value, rule);
  }

  complete(value: string): void {
    this.gateway.link.send({ type: "result", id: this.request.id, value });
  }
}

class FetchEvent extends RequestEvent<Message<"fetch">> implements ObjectEvent {
  readonly #abort = guardedAbortController((error) =>
    this.warn("a listener of request.signal failed", error)
  );
  /**
   * Aborts copies of the request. Node keeps a Request's source signal until the Request is
   * collected, so one with listeners that reach the Request would keep both for ever.
   */
  readonly #source = new AbortController();
  /** Retained, as Node propagates aborts only while the Request is not garbage collected. */
  #userRequest: Request | undefined;

  constructor(gateway: RequestOrigin, request: Message<"fetch">) {
    super(gateway, request);
    gateway.activeFetches.set(request.id, () => this.#finish(false));
  }

  run(activation: ActiveObject): unknown {
    const { kind, trace } = this.request;
    if (!trace) return this.#run(activation);
    return inSpan({ service: kind, method: "fetch", parent: trace }, () => this.#run(activation));
  }

  #run({ handlers }: ActiveObject): unknown {
    const { method, url, headers, address } = this.request;
    const { signal } = this.#abort;
    signal.throwIfAborted();
    if (handlers.fetch === undefined) {
      return relayedResponse(new Response("The object has no handler 'fetch'", { status: 501 }));
    }
    const init = {
      method,
      headers: headersOf(headers),
      body: this.#body(),
      signal: this.#source.signal,
      duplex: "half",
    };
    // A Request derives a signal of its own, whose listeners would be unguarded.
    this.#userRequest = Object.defineProperty(new Request(url, init), "signal", { value: signal });
    const result = handlers.fetch(this.#userRequest, { address });
    const { defer } = this.services;
    const relay = (value: unknown) =>
      method === "HEAD" ? headResponse(relayedResponse(value), defer) : relayedResponse(value);
    return isPromise(result) ? Promise.resolve(result).then(relay) : relay(result);
  }

  /**
   * Starts reading the body now, so that a short one waits for the same commit as its head and is
   * sent with it.
   */
  returned(
    { status, statusText, headers, body }: RelayedResponse,
    activation: ActiveObject,
  ): Message<"head"> {
    const { id, method } = this.request;
    const hasBody = body !== null && method !== "HEAD" && !this.#abort.signal.aborted;
    if (hasBody) this.#stream(body, activation);
    else body?.cancel().catch(() => {});
    return { type: "head", id, status, statusText, headers: listOf(headers), hasBody };
  }

  complete(head: Message<"head">): void {
    this.gateway.link.send(head);
    if (!head.hasBody) this.#finish(true);
  }

  protected override fail(message: Message): void {
    super.fail(message);
    this.#finish(false);
  }

  #body(): BodyInit | null {
    const { id, body } = this.request;
    if (typeof body !== "string") return body as Uint8Array<ArrayBuffer>;
    if (body !== "stream") return null;
    this.gateway.link.send({ type: "credit", id, bytes: CREDIT_BYTES });
    return this.gateway.bodies.expect(id).body();
  }

  #stream(body: ReadableStream<Uint8Array>, activation: ActiveObject): void {
    const { link, bodies } = this.gateway;
    const { id } = this.request;
    let isAborted = false;
    const abort = () => {
      if (isAborted) return;
      isAborted = true;
      link.send({ type: "end", id, isWhole: false });
      this.#finish(false);
    };
    let ended = activation.stream((isPlanned) => {
      if (isPlanned) ended = this.services.clock.setTimer(REQUEST_TIMEOUT_MS, abort);
      else abort();
    });
    const emit = (message: Message<"chunk" | "end">) => {
      const output = (isCommitted: boolean) => {
        if (!isCommitted) abort();
        if (!isAborted) link.send(message);
        if (message.type !== "end") return;
        ended();
        this.#finish(message.isWhole);
      };
      if (activation.isGone) output(true);
      else activation.output(output);
    };
    bodies.send({ id, body, emit }).credit(CREDIT_BYTES);
  }

  #finish(isWhole: boolean): void {
    if (!this.gateway.activeFetches.delete(this.request.id)) return;
    if (!isWhole) detached(() => (this.#abort.abort(), this.#source.abort()));
    const { id, body } = this.request;
    this.gateway.bodies.abort(id);
    if (body === "stream" && this.#userRequest === undefined) {
      this.gateway.link.send({ type: "cancel", id });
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
  readonly lane: Lane = "open";
  readonly #slotOf: () => SocketSlot;
  #slot: SocketSlot | undefined;
  #socket: OwnedSocket | undefined;
  #cancelWait: (() => void) | undefined;

  constructor(gateway: RequestOrigin, request: Message<"open">, slotOf: () => SocketSlot) {
    super(gateway, request);
    this.#slotOf = slotOf;
  }

  run(activation: ActiveObject): unknown {
    const { handlers } = activation;
    if (!handlers.open && !handlers.message || this.gateway.link.isOver) return;
    const { url, headers } = this.request;
    const slot = this.#slot = this.#slotOf();
    slot.lanes.openStarted(this, this.services.clock.now());
    this.#socket = new OwnedSocket(slot, this.gateway, { ...this.request, data: "" });
    const handle = this.#socket.handleFor(activation);
    const result = handlers.open?.(handle, new Request(url, { headers: headersOf(headers) }));
    if (isPromise(result)) {
      this.#cancelWait = this.services.clock.setTimer(WAITING_AFTER_MS, () => this.#waits());
    }
    return result;
  }

  /** Lets the next `open` start, here and at the gateway. A gateway of 0.9.0 ignores this credit. */
  #waits(): void {
    if (this.#socket!.sentBytes > MAX_GREETING_BYTES) return;
    this.#slot!.lanes.openWaits(this);
    this.#slot!.onRoom();
    this.gateway.link.send({ type: "credit", id: this.request.id, bytes: 0 });
  }

  returned(): void {
    this.#cancelWait?.();
    this.#slot?.lanes.openEnded(this, this.#socket!.sentBytes);
    this.#socket?.syncData();
  }

  complete(): void {
    if (this.#socket === undefined) this.#decline(501);
    else this.gateway.link.send({ type: "result", id: this.request.id, value: "" });
  }

  override threw(error: unknown): void {
    if (this.#socket === undefined) return super.threw(error);
    const { kind, key } = this.request;
    if (isRefusal(error)) {
      this.services.logger.debug("an object refused a socket", { kind, key, error });
    } else this.warn("the 'open' handler of an object failed; the client gets 403", error);
    this.#decline(403);
  }

  protected override fail(message: Message): void {
    this.#cancelWait?.();
    this.#slot?.lanes.openEnded(this, undefined);
    this.#socket?.detach();
    super.fail(message);
  }

  #decline(status: number): void {
    const { id } = this.request;
    this.fail({ type: "head", id, status, statusText: "", headers: [], hasBody: false });
  }
}
