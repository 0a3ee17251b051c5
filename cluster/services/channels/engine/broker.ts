import { ClusterError } from "../../../coordination/errors.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import { until } from "../../../../kit/scheduling/until_condition.ts";
import { runStep } from "../../../../kit/faults.ts";
import { Watchers } from "../../../../kit/watch.ts";
import { MAX_DELAY_MS, MAX_SUBSCRIPTIONS, MAX_TURN_BYTES } from "../core/limits.ts";
import { Mesh, type MeshContext } from "./mesh.ts";
import { Outbox } from "./outbox.ts";
import { type Message, sizeOf } from "../core/message.ts";
import type { Returned } from "../../../coordination/engine.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { Audience, type Deliver } from "./audience.ts";

/** The messages that are published in one turn of the event loop. */
interface PublishBatch {
  readonly messages: Message[];
  bytes: number;
  /** Shared by all of its `publish()` calls. */
  readonly sent: Promise<void>;
  readonly resolve: () => void;
}

/** The engine's side of a member's channels. */
export class Broker {
  readonly #fail = (error: unknown): void => this.#context.fail(error);
  readonly subscribers: Audience = new Audience(this.#fail);
  readonly #outbox: Outbox = new Outbox(
    (message) => this.#send(message),
    () => this.#watchers.changedSoon(),
    this.#fail,
  );
  readonly #left = Promise.withResolvers<void>();
  readonly #context: MeshContext;

  readonly #mesh: Mesh;
  /** The calls that wait for links. */
  readonly #watchers = new Watchers((callback) => runStep(callback, this.#fail));
  #turn: PublishBatch | undefined;
  #origin: number | undefined;
  #lastSequence = 0;
  #isLeaving = false;

  constructor(context: MeshContext) {
    this.#context = context;
    this.#mesh = new Mesh(context, this.subscribers, () => this.#watchers.changedSoon());
    context.drains.add((signal) => this.#leave(signal));
    context.watchers.subscribe(() => this.#mesh.update(), () => this.#close());
  }

  /** Passes on the messages for this member until it leaves. */
  receive(deliver: Deliver): Promise<void> {
    this.subscribers.receiver = deliver;
    return this.#left.promise;
  }

  /** Publishes through the outbox. @throws {ClusterError} `overloaded` */
  enqueue(channel: string, text: string): Returned<void> {
    this.#outbox.push({ channel, text });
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

  /** Publishes a client's batch. A client sends one at a time, so it takes nothing from the member's own limit. */
  async forward(messages: readonly Message[]): Promise<void> {
    if (this.#isLeaving) throw new StoppedError("publish");
    await messages.map((message) => this.#send(message)).at(-1);
  }

  /** Resolves once each peer has received all messages so far, or has lost its link. */
  async confirm(): Promise<void> {
    const mesh = this.#mesh;
    this.#flush();
    for (const { outbound } of mesh.peers) outbound?.confirm();
    const isConfirmed = () => !mesh.peers.some(({ outbound }) => outbound?.unconfirmed);
    await until(this.#watchers, isConfirmed, "publish", undefined, this.#context.calls.errorOf);
  }

  /** Counts a subscription, even if it fails, and resolves once the peers know of it. */
  async subscribe(
    channel: string,
    { signal }: { readonly signal: AbortSignal | undefined },
  ): Promise<void> {
    const { subscribers } = this;
    const isNew = subscribers.countOf(channel) === 0;
    subscribers.count(channel, 1);
    if (isNew && subscribers.channelCount > MAX_SUBSCRIPTIONS) {
      throw new ClusterError(
        "overloaded",
        `Cannot subscribe as a member and its clients may have at most ${MAX_SUBSCRIPTIONS} channels: close subscriptions that are no longer used`,
      );
    }
    await this.announce([channel], signal);
  }

  /** Sends the counts of channels to the peers, and resolves once they know them. */
  async announce(channels: readonly string[], signal: AbortSignal | undefined): Promise<void> {
    const mesh = this.#mesh;
    const { errorOf } = this.#context.calls;
    if (this.#isLeaving) throw errorOf("subscribe", false);
    mesh.update();
    if (channels.length === 0) return;
    const version = mesh.announce(channels);
    const isKnown = () => !mesh.peers.some((peer) => peer.isBehind(version));
    await until(this.#watchers, isKnown, "subscribe", signal, errorOf);
    if (this.#isLeaving) throw errorOf("subscribe", false);
  }

  unsubscribe(channel: string): void {
    this.subscribers.count(channel, -1);
    this.#mesh.announce([channel]);
  }

  async subscriberCount(channel: string, { signal }: CallOptions): Promise<number> {
    const mesh = this.#mesh;
    mesh.update();
    const isKnown = () => !mesh.peers.some((peer) => peer.isConnecting);
    await until(this.#watchers, isKnown, "count subscribers", signal, this.#context.calls.errorOf);
    return mesh.peers.reduce(
      (sum, { outbound }) => sum + (outbound?.counts.get(channel) ?? 0),
      this.subscribers.countOf(channel),
    );
  }

  #send(message: Message): Promise<void> {
    const turn = this.#turn ??= this.#beginTurn();
    turn.messages.push(message);

    return turn.sent;
  }

  #beginTurn(): PublishBatch {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#context.defer(() => this.#flush());
    return { messages: [], bytes: 0, sent: promise, resolve };
  }

  #flush(): void {
    const turn = this.#turn;
    if (turn === undefined) return;
    this.#turn = undefined;
    this.#origin ??= Math.floor(this.#context.random() * 2 ** 52);
    for (const message of turn.messages) {
      message.origin = this.#origin;
      message.sequence = ++this.#lastSequence;
    }
    this.#mesh.send(turn.messages);
    this.subscribers.deliver(turn.messages);
    const sequence = this.#lastSequence;
    const isDelayed = () => this.#mesh.peers.some((peer) => peer.delays(sequence));
    if (!isDelayed()) return turn.resolve();
    this.#waitBriefly(isDelayed).then((isOverdue) => {
      if (isOverdue) {
        for (const { outbound } of this.#mesh.peers) outbound?.stopWaiting(sequence);
      }
      turn.resolve();
    }).catch(this.#fail);
  }

  async #leave(signal: AbortSignal): Promise<void> {
    if (!this.#outbox.isEmpty) {
      await until(this.#watchers, () => this.#outbox.isEmpty, "close", signal).catch(() => {});
    }
    this.#flush();
    this.#isLeaving = true;
    this.subscribers.close();
    this.#left.resolve();
    this.#mesh.leave();
    await this.#waitBriefly(() => this.#mesh.peers.some(({ outbound }) => outbound));
  }

  /** Waits while a condition holds, but not beyond the member's end. Resolves to whether {@link MAX_DELAY_MS} has passed. */
  async #waitBriefly(condition: () => boolean): Promise<boolean> {
    let isOverdue = false;
    const cancel = this.#context.clock.setTimer(MAX_DELAY_MS, () => {
      isOverdue = true;
      this.#watchers.changedSoon();
    });
    await until(this.#watchers, () => isOverdue || !condition(), "wait", undefined).catch(() => {});
    cancel();
    return isOverdue;
  }

  #close(): void {
    this.#isLeaving = true;
    this.#outbox.clear();
    this.subscribers.close();
    this.#left.resolve();
    this.#mesh.close();
    this.#watchers.end();
    this.#turn?.resolve();
    this.#turn = undefined;
  }
}
