import type { ClientSocket, SocketListener } from "../../transport/websocket/env.ts";
import { MIB, MOST_MESSAGE_BYTES, PATIENCE_MS } from "../limits.ts";
import type { Link } from "../wire/link.ts";
import type { Message } from "../wire/messages.ts";
import type { Target } from "./pending.ts";

/** What a client has sent and its object has not finished: the largest message, and others around it. */
const MAX_UNACKNOWLEDGED_BYTES = MOST_MESSAGE_BYTES + MIB;
/** Empty messages take memory, too. */
const MAX_UNACKNOWLEDGED_MESSAGES = 65_536;
/** How much a client may leave unread. */
const MOST_BEHIND_BYTES = MIB;
/** A client that is further behind has this long to take some of it: an object may send its whole state in one turn. */
const CATCH_UP_MS = 500;
/** Beyond this it has no time. */
const MOST_BURST_BYTES = 16 * MIB;

type Sent = Message<"message" | "closed">;

function bytesOf(message: Sent): number {
  return message.type === "message" ? message.data.length : 0;
}

/** A client's WebSocket at its gate. It outlasts owners: what one has not acknowledged goes to the next. */
export class GateSocket implements SocketListener {
  readonly target: Target;
  readonly id: number;
  readonly resends: boolean;
  /** `socket.data`, packed. */
  data: string = "";
  #client: ClientSocket | undefined;
  /** What the object sent before the client was upgraded. */
  #early: (string | Uint8Array)[] = [];
  #closesWith: readonly [code: number, reason: string] | undefined;
  /** Whether nothing more is passed on. */
  #isOver = false;
  readonly #unacknowledged = new Map<number, Sent>();
  #unacknowledgedBytes = 0;
  #sequence = 0;
  #sentBytes = 0;
  /** While it is behind: how much it had taken when that was last looked at. */
  #takenBytes: number | undefined;
  #dueMs = Infinity;

  constructor(target: Target, id: number, resends: boolean) {
    this.target = target;
    this.id = id;
    this.resends = resends;
    target.route.gate.sockets.set(id, this);
  }

  /** The object has agreed; the upgrade follows. */
  admit(): void {
    if (this.#isOver && this.#unacknowledged.size === 0) return;
    this.target.route.sockets.add(this);
    this.#lookIn(PATIENCE_MS);
  }

  opened(client: ClientSocket): void {
    for (const data of this.#early.splice(0)) client.send(data);
    if (this.#closesWith !== undefined) return client.close(...this.#closesWith);
    this.#client = client;
  }

  message(data: string | Uint8Array): void {
    if (this.#isOver) return;
    if (data.length > MOST_MESSAGE_BYTES) return this.close(1009, "");
    const isFull = this.#unacknowledgedBytes + data.length > MAX_UNACKNOWLEDGED_BYTES ||
      this.#unacknowledged.size >= MAX_UNACKNOWLEDGED_MESSAGES;
    if (isFull) return this.close(1013, "sends too fast");
    this.#pass({ type: "message", socket: this.id, sequence: ++this.#sequence, data });
  }

  closed(code: number, reason: string): void {
    this.#client = undefined;
    this.#tellEnd(code, reason);
  }

  deliver(data: string | Uint8Array): void {
    if (this.#isOver) return;
    const client = this.#client;
    const waitingBytes = client?.bufferedBytes() ?? this.#sentBytes;
    if (waitingBytes > MOST_BURST_BYTES) return this.close(1013, "reads too slowly");
    if (client && waitingBytes > MOST_BEHIND_BYTES && this.#takenBytes === undefined) {
      this.#takenBytes = this.#sentBytes - waitingBytes;
      this.#lookIn(CATCH_UP_MS);
    }
    this.#sentBytes += data.length;
    if (client === undefined) this.#early.push(data);
    else client.send(data);
  }

  acknowledge(sequence: number): void {
    const message = this.#unacknowledged.get(sequence);
    if (message === undefined) return;
    this.#unacknowledged.delete(sequence);
    this.#unacknowledgedBytes -= bytesOf(message);
    if (message.type === "closed") this.forget();
  }

  /** Gives a new owner what the former ones did not finish. */
  resend(link: Link): void {
    for (const message of this.#unacknowledged.values()) link.send(message);
  }

  /** Closes the client's connection, and tells the object. */
  close(code: number, reason: string): void {
    const client = this.#client;
    this.#closesWith ??= [code, reason];
    this.closed(code, reason);
    client?.close(code, reason);
  }

  /** Passes nothing on any more, either way. */
  forget(): void {
    const { route } = this.target;
    this.#isOver = true;
    this.#unacknowledged.clear();
    route.sockets.delete(this);
    route.gate.sockets.delete(this.id);
    route.gate.ticking.delete(this);
  }

  tick(nowMs: number): void {
    if (nowMs < this.#dueMs) return;
    this.target.route.gate.ticking.delete(this);
    if (this.#client === undefined) return this.close(1011, "was not upgraded");
    const waitingBytes = this.#client.bufferedBytes();
    const isStuck = this.#sentBytes - waitingBytes <= (this.#takenBytes ?? -Infinity);
    this.#takenBytes = undefined;
    if (isStuck && waitingBytes > MOST_BEHIND_BYTES) this.close(1013, "reads too slowly");
  }

  #lookIn(afterMs: number): void {
    const { gate } = this.target.route;
    this.#dueMs = gate.context.clock.now() + afterMs;
    gate.ticking.add(this);
  }

  #tellEnd(code: number, reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#pass({ type: "closed", socket: this.id, sequence: ++this.#sequence, code, reason });
  }

  #pass(message: Sent): void {
    this.#unacknowledged.set(message.sequence, message);
    this.#unacknowledgedBytes += bytesOf(message);
    this.target.route.pass(message);
  }
}
