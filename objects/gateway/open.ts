/**
 * A request for a WebSocket: the object is asked first, and the client is upgraded if it agrees.
 *
 * @module
 */
import { acceptorOf } from "../../transport/websocket/accept.ts";
import { type Failure, unavailable } from "../failures.ts";
import { listOf, type Message } from "../wire/messages.ts";
import type { OwnerEnd } from "./owner_connection.ts";
import { Pending, type Target } from "./pending.ts";
import { GateSocket } from "./socket.ts";

/** Connects a client with an object. @throws {TypeError} When the server cannot upgrade this request. */
export async function openAt(
  target: Target,
  resends: boolean,
  request: Request,
  env: unknown,
): Promise<Response> {
  const { route } = target;
  const accept = acceptorOf(request, env);
  if (accept === undefined) return new Response("Not a WebSocket handshake", { status: 400 });
  if (!route.gate.admitsSocket()) {
    route.gate.failures.add("overloaded");
    const retryAfterS = 1 + Math.floor(route.gate.context.random() * 5);
    return unavailable("overloaded", false, retryAfterS);
  }
  const pending = new PendingOpen(target, resends, request);
  route.submit(pending);
  const socket = await pending.promise;
  if (!(socket instanceof GateSocket)) return socket;
  try {
    return accept(socket);
  } catch (error) {
    socket.closed(1006, "");
    throw error;
  }
}

class PendingOpen extends Pending<GateSocket | Response> {
  readonly #head: Pick<Message<"open">, "resends" | "url" | "headers">;
  #socket: GateSocket | undefined;

  constructor(target: Target, resends: boolean, { url, headers }: Request) {
    super(target);
    this.#head = { resends, url, headers: listOf(headers) };
  }

  send({ link }: OwnerEnd, ageMs: number): void {
    const { id, target: { route: { partition }, kind, key } } = this;
    this.#socket?.forget();
    this.#socket = new GateSocket(this.target, id, this.#head.resends);
    link.send({ type: "open", id, partition, ageMs, kind, key, socket: id, ...this.#head });
  }

  answer(message: Message<"result" | "head">): void {
    if (message.type === "head") {
      return this.#refuse(new Response(null, { status: message.status }));
    }
    this.#socket!.admit();
    this.resolve(this.#socket!);
  }

  override threw(message: Message<"threw">): void {
    this.#socket?.forget();
    super.threw(message);
  }

  fail(reason: Failure): void {
    this.#refuse(unavailable(reason, this.mayHaveRun));
  }

  #refuse(response: Response): void {
    this.#socket?.forget();
    this.resolve(response);
  }
}
