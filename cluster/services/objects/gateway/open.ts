/**
 * Opens a WebSocket: the client is upgraded only after the object has accepted it.
 *
 * @module
 */
import { listOf } from "../../../../transport/server/headers.ts";
import { acceptorOf } from "../../../../transport/websocket/accept.ts";
import { type Failure, unavailable } from "../failures.ts";
import type { Message } from "../wire/messages.ts";
import type { Channel } from "../wire/bodies.ts";
import type { Admission } from "./admission.ts";
import type { Gateway } from "./gateway.ts";
import { PendingRequest, type Target } from "./pending.ts";
import { GatewaySocket, type SocketRoute } from "./socket.ts";
import { type Faults, runStep } from "../../../../kit/faults.ts";
import type { SocketListener } from "../../../../transport/websocket/env.ts";

/** Connects a client with an object. @throws {TypeError} When the server cannot upgrade this request. */
export async function openAt(
  gateway: Pick<Gateway, "throttleSocket" | "route" | "tolerate" | "admission">,
  target: Target,
  resends: boolean,
  request: Request,
  env: unknown,
): Promise<Response> {
  const accept = acceptorOf(request, env);
  if (accept === undefined) return new Response("Not a WebSocket handshake", { status: 400 });
  const retryAfterS = gateway.throttleSocket();
  if (retryAfterS > 0) return unavailable("overloaded", false, retryAfterS);
  const route = gateway.route(target.partition);
  const pending = new PendingOpen(route, target, resends, request, gateway.admission);
  gateway.admission.open(route, pending, request.signal);
  const socket = await pending.promise;
  if (!(socket instanceof GatewaySocket)) return socket;
  try {
    return accept(guarded(socket, gateway.tolerate));
  } catch (error) {
    socket.closed(1006, "");
    throw error;
  }
}

/** The server calls a listener from its socket's events. An error there ends only that socket. */
function guarded(socket: GatewaySocket, tolerate: Faults["tolerate"]): SocketListener {
  const report = (error: unknown): void => tolerate("serving a WebSocket", error);
  const onError = (error: unknown): void => {
    report(error);
    runStep(() => socket.close(1011, ""), report);
  };
  return {
    opened: (client) => runStep(() => socket.opened(client), onError),
    message: (data) => runStep(() => socket.message(data), onError),
    closed: (code, reason) => runStep(() => socket.closed(code, reason), report),
  };
}

class PendingOpen extends PendingRequest<GatewaySocket | Response> {
  readonly #route: SocketRoute;
  readonly #head: Pick<Message<"open">, "resends" | "url" | "headers">;
  readonly #admission: Admission;
  #socket: GatewaySocket | undefined;

  constructor(
    route: SocketRoute,
    target: Target,
    resends: boolean,
    { url, headers }: Request,
    admission: Admission,
  ) {
    super(target);
    this.#admission = admission;
    this.#route = route;
    this.#head = { resends, url, headers: listOf(headers) };
  }

  send({ link }: Channel, ageMs: number): void {
    const { id, target: { partition, kind, key } } = this;
    this.#socket?.detach();
    this.#socket = new GatewaySocket(this.#route, this.target, id, this.#head.resends);
    link.send({ type: "open", id, partition, ageMs, kind, key, socket: id, ...this.#head });
  }

  complete(message: Message<"result" | "head">): void {
    if (message.type === "head") {
      return this.#decline(new Response(null, { status: message.status }));
    }
    this.#socket!.admit();
    this.#admission.accepted(this.#socket!);
    this.resolve(this.#socket!);
  }

  override threw(message: Message<"threw">): void {
    this.#socket?.detach();
    super.threw(message);
  }

  fail(reason: Failure): void {
    this.#decline(unavailable(reason, this.mayHaveRun));
  }

  #decline(response: Response): void {
    this.#socket?.detach();
    this.resolve(response);
  }
}
