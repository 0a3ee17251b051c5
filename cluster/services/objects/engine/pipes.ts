/**
 * The engine's side of the links between gateways and owners. The application side numbers the pipes
 * that it opens from 1 up, and the engine those that it accepts from -1 down.
 *
 * @module
 */
import type { Connection } from "../../../../transport/rpc/connection.ts";
import { TICK_MS } from "../limits.ts";
import type { Endpoint, Returned } from "../../../coordination/engine.ts";
import type { ApplicationThread, MemberContext } from "../../../coordination/member_context.ts";
import { Encoder } from "../wire/codec.ts";
import { MESSAGES, type Pipe, type PipeHandlers, rpcPipe } from "./pipe.ts";

/** What may wait for a blocked application, from all peers. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024;
const MESSAGE_OVERHEAD_BYTES = 256;
const BACKLOG_POLL_MS = 5;

export type PipeEvent =
  | [type: "accepted"]
  | [type: "received", bytes: Uint8Array]
  | [type: "backlog", isBacklogged: boolean]
  | [type: "ended", cause: unknown];

type Listener = (id: number, ...event: PipeEvent) => Returned<void>;

export const PIPES: Endpoint<Pipes> = {
  name: "object pipes",
  methods: {
    listen: "essential",
    open: "notification",
    write: "notification",
    close: "notification",
  },
};

/** Opens and accepts the pipes that carry messages between gateways and owners. */
export class Pipes {
  readonly #context: MemberContext;
  readonly #pipes = new Map<number, Pipe>();
  readonly #handlers = new WeakMap<Connection, PipeHandlers>();
  /** Cancels the poll of each backlogged pipe. */
  readonly #polls = new Map<number, () => void>();
  #listener: Listener = () => {};
  #lastAcceptedId = 0;
  #waitingBytes = 0;
  #cancelTick: (() => void) | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Accepts the links of other members' gateways, until this member has closed. */
  async listen(listener: Listener): Promise<void> {
    const { rpc, watchers, application } = this.#context;
    this.#listener = listener;
    rpc.serve(MESSAGES, (bytes, { connection }) => {
      if (!this.#handlers.has(connection)) {
        this.#add(--this.#lastAcceptedId, connection);
        this.#emit(this.#lastAcceptedId, "accepted");
      }
      this.#handlers.get(connection)!.received(bytes);
    });
    if (application !== undefined) this.#tick(application);
    await new Promise<void>((resolve) => watchers.subscribe(() => {}, resolve));
    this.#cancelTick?.();
  }

  open(id: number, addr: string): void {
    this.#add(id, this.#context.rpc.connect(addr, MESSAGES.lane));
  }

  /** @param bytes Whole messages. */
  write(id: number, bytes: Uint8Array): void {
    this.#pipes.get(id)?.write(bytes);
    const pipe = this.#pipes.get(id);
    if (!pipe?.isBacklogged || this.#polls.has(id)) return;
    const poll = (): void => {
      if (pipe.isBacklogged) {
        return void this.#polls.set(id, this.#context.clock.setTimer(BACKLOG_POLL_MS, poll));
      }
      this.#polls.delete(id);
      this.#emit(id, "backlog", false);
    };
    poll();
    this.#emit(id, "backlog", true);
  }

  close(id: number): void {
    const pipe = this.#pipes.get(id);
    this.#pipes.delete(id);
    this.#polls.get(id)?.();
    this.#polls.delete(id);
    pipe?.close();
  }

  #add(id: number, connection: Connection): void {
    const ended = (cause: unknown): void => {
      if (!this.#pipes.has(id)) return;
      this.close(id);
      this.#emit(id, "ended", cause);
    };
    const received = (bytes: Uint8Array): void => {
      if (this.#waitingBytes > MAX_WAITING_BYTES) {
        return ended(new Error("The application is blocked"));
      }
      const handled = this.#listener(id, "received", bytes);
      if (handled === undefined) return;
      const size = bytes.length + MESSAGE_OVERHEAD_BYTES;
      this.#waitingBytes += size;
      handled.catch(ended).then(() => this.#waitingBytes -= size, this.#context.fail);
    };
    const handlers = { received, ended };
    this.#handlers.set(connection, handlers);
    this.#pipes.set(id, rpcPipe(connection, handlers));
  }

  #emit(id: number, ...event: PipeEvent): void {
    const handled = this.#listener(id, ...event);
    if (handled !== undefined) handled.catch(() => this.close(id)).catch(this.#context.fail);
  }

  /** Responds for a blocked application, or its peers would end their links, and with them its WebSockets. */
  #tick(application: ApplicationThread): void {
    this.#cancelTick = this.#context.clock.setTimer(TICK_MS, () => this.#tick(application));
    if (application.blockedMs === 0 || application.fault !== undefined) return;
    const pong = new Encoder().encode([{ type: "pong" }]);
    for (const id of this.#pipes.keys()) this.write(id, pong);
  }
}
