import type { RuntimeContext } from "../../cluster/runtime_context.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { until } from "../../kit/until.ts";
import { Watchers } from "../../kit/watch.ts";
import { MAX_DELAY_MS, MAX_TURN_BYTES } from "./limits.ts";
import { Mesh } from "./mesh.ts";
import { Outbox } from "./outbox.ts";
import type { Callbacks } from "./subscriber.ts";
import { Subscribers } from "./subscribers.ts";
import type { Subscription } from "./types.ts";
import { type Message, sizeOf } from "./wire.ts";

/** The messages that are published in one turn of the event loop. */
interface Turn {
  readonly messages: Message[];
  bytes: number;
  /** Shared by all of its `publish()` calls. */
  readonly sent: Promise<void>;
  readonly resolve: () => void;
}

/** The channels of one running member. */
export class Broker {
  readonly subscribers: Subscribers;
  readonly outbox: Outbox = new Outbox(
    (message) => this.#send(message),
    () => this.#watchers.changedSoon(),
  );
  published: number = 0;
  readonly #context: RuntimeContext;
  readonly #waiting: <T>(promise: Promise<T>) => Promise<T>;
  readonly #mesh: Mesh;
  /** The calls that wait for links. */
  readonly #watchers = new Watchers();
  #turn: Turn | undefined;
  #isLeaving = false;

  /** @param waiting See `Internals.waiting`. */
  constructor(context: RuntimeContext, waiting: <T>(promise: Promise<T>) => Promise<T>) {
    this.#context = context;
    this.#waiting = waiting;
    this.subscribers = new Subscribers(context);
    this.#mesh = new Mesh(context, this.subscribers, () => this.#watchers.changedSoon());
    context.drains.add((signal) => this.#leave(signal));
    context.watchers.subscribe(() => this.#mesh.update(), () => this.#close());
  }

  /** @throws {ClusterError} `overloaded` */
  publish(channel: string, text: string): Promise<void> {
    const turn = this.#turn ??= this.#beginTurn();
    const bytes = turn.bytes + sizeOf(text);
    if (bytes > MAX_TURN_BYTES) {
      throw new ClusterError(
        "overloaded",
        `Cannot publish as at most ${MAX_TURN_BYTES} bytes may wait to be sent: await earlier calls of publish()`,
      );
    }
    turn.bytes = bytes;
    return this.#send({ channel, text });
  }

  async subscribe(
    channel: string,
    callbacks: Callbacks,
    signal: AbortSignal | undefined,
  ): Promise<Subscription> {
    const mesh = this.#mesh;
    const subscriber = this.subscribers.add(channel, callbacks);
    const close = () => {
      if (this.subscribers.delete(subscriber)) mesh.announce(channel);
    };
    mesh.update();
    const version = mesh.announce(channel);
    const isKnown = () => !mesh.peers.some((peer) => peer.isBehind(version));
    try {
      await this.#waiting(
        until(this.#watchers, isKnown, "subscribe", signal).then(() => subscriber.isActive = true),
      );
      if (this.#isLeaving) throw new StoppedError("subscribe");
    } catch (error) {
      close();
      throw error;
    }
    return Object.freeze({
      close,
      [Symbol.dispose]: close,
      [Symbol.asyncDispose]: () => Promise.resolve(close()),
    });
  }

  async subscriberCount(channel: string, signal: AbortSignal | undefined): Promise<number> {
    const mesh = this.#mesh;
    mesh.update();
    const isKnown = () => !mesh.peers.some((peer) => peer.isConnecting);
    await this.#waiting(until(this.#watchers, isKnown, "count subscribers", signal));
    return mesh.peers.reduce(
      (sum, { outbound }) => sum + (outbound?.counts.get(channel) ?? 0),
      this.subscribers.countOf(channel),
    );
  }

  #send(message: Message): Promise<void> {
    const turn = this.#turn ??= this.#beginTurn();
    turn.messages.push(message);
    this.published++;
    return turn.sent;
  }

  #beginTurn(): Turn {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#context.defer(() => this.#flush());
    return { messages: [], bytes: 0, sent: this.#waiting(promise), resolve };
  }

  #flush(): void {
    const turn = this.#turn;
    if (turn === undefined) return;
    this.#turn = undefined;
    this.#mesh.send(turn.messages);
    this.subscribers.deliver(turn.messages);
    const isCongested = () => this.#mesh.peers.some(({ outbound }) => outbound?.isCongested);
    if (!isCongested()) return turn.resolve();
    void this.#waitBriefly(isCongested).then(() => {
      for (const { outbound } of this.#mesh.peers) outbound?.stopWaiting();
      turn.resolve();
    });
  }

  async #leave(signal: AbortSignal): Promise<void> {
    if (!this.outbox.isEmpty) {
      await until(this.#watchers, () => this.outbox.isEmpty, "close", signal).catch(() => {});
    }
    this.#flush();
    this.#isLeaving = true;
    this.subscribers.close();
    this.#mesh.leave();
    await this.#waitBriefly(() => this.#mesh.peers.some(({ outbound }) => outbound));
  }

  /** Waits while a condition holds, but not beyond {@link MAX_DELAY_MS} or the member's end. */
  async #waitBriefly(condition: () => boolean): Promise<void> {
    const timeout = new AbortController();
    const cancel = this.#context.clock.setTimer(MAX_DELAY_MS, () => timeout.abort());
    await until(this.#watchers, () => !condition(), "wait", timeout.signal).catch(() => {});
    cancel();
  }

  #close(): void {
    this.outbox.clear();
    this.subscribers.close();
    this.#mesh.close();
    this.#watchers.end();
    this.#turn?.resolve();
    this.#turn = undefined;
  }
}
