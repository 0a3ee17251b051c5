/**
 * Views and events as server-sent events. A message is encoded once for all subscribers.
 *
 * @module
 */
import type { Context } from "hono";
import { backendOf } from "../coordination/coordination.ts";
import type { RuntimeContext } from "../member/runtime_context.ts";
import type { ClusterEvent } from "../member/monitoring/event_map.ts";
import type { ClusterView } from "../coordination/view.ts";
import { eventStreamHeaders } from "../../dashboard/event_stream.ts";
import type { MonitoringContext } from "../member/monitoring/monitoring_context.ts";
import { wholeNumber } from "./reads.ts";
import {
  changeBetween,
  HEARTBEAT_MS,
  named,
  type TopologyMessage,
} from "../member/routing/topology.ts";

/** A subscriber that lags by this much gets a `gap` event, and its stream ends. */
const MAX_BUFFERED_BYTES = 4 * 1024 * 1024;
const BAD_EPOCH = { error: "'epoch' must be a whole number, 0 or more" };
const encoder = new TextEncoder();
const sse = (data: unknown) => encoder.encode(`data: ${JSON.stringify(data)}\n\n`);

type Sink = ReadableStreamDefaultController<Uint8Array>;

/** The open streams of a member that has joined. */
export class WatchStreams {
  readonly #context: MonitoringContext;
  readonly #runtime: RuntimeContext;
  readonly #maxStreams: number;
  /** View subscribers, with the last view that each was sent. */
  readonly #watching = new Map<Sink, ClusterView | undefined>();
  readonly #listening = new Set<Sink>();
  /** Encoded messages by base view, valid for the target view in `#encodedFor`. */
  readonly #encoded = new Map<ClusterView | undefined, Uint8Array>();
  #encodedFor = "";
  #heartbeat: ReturnType<typeof setInterval> | undefined;
  #ended = false;

  constructor(context: MonitoringContext, maxStreams: number) {
    this.#context = context;
    this.#runtime = context.runtime()!;
    this.#maxStreams = maxStreams;
    context.counts.listeners.add((event) => this.#broadcast(event));
    const catchUp = (): void => {
      for (const sink of this.#watching.keys()) this.#catchUp(sink);
    };
    this.#runtime.watchers.subscribe(() => this.#runtime.observe(catchUp), () => this.#end());
    this.#runtime.shutdown.add("responses", { stop: () => this.#end() });
  }

  /** The view, once. */
  topology(c: Context): Response {
    const epoch = wholeNumber(c, "epoch", 0);
    if (epoch === undefined) return c.json(BAD_EPOCH, 400);
    return c.json(this.#message(this.#viewOf(epoch)) as object);
  }

  /** The view, then its changes. A slow subscriber skips intermediate views. */
  watch(c: Context): Response {
    const epoch = wholeNumber(c, "epoch", 0);
    if (epoch === undefined) return c.json(BAD_EPOCH, 400);
    return this.#open(c, 1, (sink) => {
      this.#watching.set(sink, this.#viewOf(epoch));
      this.#send(sink);
    });
  }

  /** Every event from now on. */
  events(c: Context): Response {
    return this.#open(c, MAX_BUFFERED_BYTES, (sink) => {
      this.#listening.add(sink);
      sink.enqueue(encoder.encode(":\n\n")); // servers hold headers back until the body begins
    });
  }

  get #size(): number {
    return this.#watching.size + this.#listening.size;
  }

  #open(c: Context, highWaterMark: number, begin: (sink: Sink) => void): Response {
    if (this.#ended || this.#size >= this.#maxStreams) {
      const why = this.#ended ? "is closed" : `has ${this.#size} streams open (maxStreams)`;
      return c.json({ error: `this member ${why}: ask another` }, 503, { "retry-after": "1" });
    }
    if (c.req.method === "HEAD") return c.body(null, 200, eventStreamHeaders());
    let own: Sink;
    this.#context.counts.streams++;
    this.#heartbeat ??= setInterval(() => this.#runtime.observe(() => this.#beat()), HEARTBEAT_MS);
    const body = new ReadableStream<Uint8Array>(
      {
        start: (sink) => begin(own = sink),
        pull: (sink) => this.#catchUp(sink),
        cancel: () => this.#forget(own),
      },
      { highWaterMark, size: ({ length }) => length },
    );
    return c.body(body, 200, eventStreamHeaders());
  }

  #forget(sink: Sink): void {
    if (!this.#watching.delete(sink) && !this.#listening.delete(sink)) return;
    this.#context.counts.streams--;
    if (this.#size > 0) return;
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
  }

  #viewOf(epoch: number): ClusterView | undefined {
    const { view } = this.#runtime;
    return view.version === epoch ? view : undefined;
  }

  #message(before: ClusterView | undefined): TopologyMessage {
    const { state, view, strategy, options } = this.#runtime;
    return {
      cluster: options.clusterName,
      hash: state.hash,
      agreed: backendOf(options.coordination)!.hasConsensus !== false,
      current: !this.#ended && strategy.hasQuorum,
      whole: before === undefined,
      ...changeBetween(before, view),
    };
  }

  #catchUp(sink: Sink): void {
    const sent = this.#watching.get(sink);
    if (sent !== undefined && sent !== this.#runtime.view) this.#send(sink);
  }

  #send(sink: Sink): void {
    if (sink.desiredSize! <= 0) return;
    const { view, strategy } = this.#runtime;
    const now = `${view.version} ${strategy.hasQuorum}`;
    if (now !== this.#encodedFor) this.#encoded.clear();
    this.#encodedFor = now;
    const before = this.#watching.get(sink);
    if (!this.#encoded.has(before)) this.#encoded.set(before, sse(this.#message(before)));
    this.#watching.set(sink, view);
    sink.enqueue(this.#encoded.get(before)!);
  }

  #beat(): void {
    for (const sink of this.#watching.keys()) this.#send(sink);
    for (const sink of this.#listening) {
      if (sink.desiredSize === MAX_BUFFERED_BYTES) sink.enqueue(encoder.encode(":\n\n"));
    }
  }

  #broadcast(event: ClusterEvent): void {
    if (this.#listening.size === 0) return;
    const epoch = this.#runtime.view.version;
    const bytes = sse({ type: event.type, epoch, detail: detailOf(event) });
    for (const sink of this.#listening) {
      const hasRoom = sink.desiredSize! > 0;
      sink.enqueue(hasRoom ? bytes : sse({ type: "gap", epoch }));
      if (!hasRoom) this.#close(sink);
    }
  }

  #end(): void {
    this.#ended = true;
    for (const sink of [...this.#watching.keys(), ...this.#listening]) this.#close(sink);
  }

  #close(sink: Sink): void {
    this.#forget(sink);
    sink.close();
  }
}

/** Replaces members by their names except in membership events, since each can have 4 KiB of metadata. */
function detailOf({ type, detail }: ClusterEvent): object {
  if (type === "partitionChange") {
    return { ...detail, before: named(detail.before), after: named(detail.after) };
  }
  if (type !== "rebalanceStart" && type !== "rebalanceComplete") return detail;
  const moves = detail.moves.map((move) => ({ ...move, from: move.from?.name, to: move.to.name }));
  return { ...detail, moves };
}
