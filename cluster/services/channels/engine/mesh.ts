import { backendOf } from "../../../coordination/coordination.ts";
import { memberOf, NO_STATE, type State } from "../../../coordination/core/state.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import { detached } from "../../../../kit/context.ts";
import type { Connection, Reply } from "../../../../transport/rpc/connection.ts";
import type { Method } from "../../../../transport/rpc/method.ts";
import { GOSSIP_TIMEOUT_MS, TIMEOUT_TICKS } from "../core/limits.ts";
import type { Link } from "./link.ts";
import { Peer, type PeerHost } from "./peer.ts";
import type { Counts, Message } from "../core/message.ts";
import { GOODBYE, HELLO, type Hello, PING, PUBLISH, SUBSCRIBE } from "./wire.ts";
import type { Audience } from "./audience.ts";

/** What channels need of a running member. */
export interface MeshContext extends MemberContext {
  readonly options: { readonly clusterName: string };
}

/** Keeps a link to and from each other member that uses channels. */
export class Mesh {
  /** By address. */
  readonly #peers = new Map<string, Peer>();
  readonly #links = new WeakMap<Connection, { readonly peer: Peer; readonly link: Link }>();
  readonly #context: MeshContext;
  readonly #subscribers: Audience;
  readonly #host: PeerHost;
  /** Counts the changes of this member's subscriptions. */
  #version = 0;
  #state: State | undefined;
  #hasPublished = false;
  #isClosing = false;
  #cancelTick: () => void = () => {};

  /** @param onChange Called when a link has closed or made progress. */
  constructor(context: MeshContext, subscribers: Audience, onChange: () => void) {
    this.#context = context;
    this.#subscribers = subscribers;
    this.#host = {
      connect: (addr) => this.#connect(addr),
      attach: (peer, link) => this.#links.set(link.connection, { peer, link }),
      onGap: () => subscribers.reportGap(),
      onChange,
    };
    context.rpc.serve(HELLO, (hello, reply) => this.#accept(hello, reply));
    this.#serve(PUBLISH, (_, messages) => subscribers.deliver(messages));
    this.#serve(SUBSCRIBE, (peer, counts) => peer.outbound?.update(counts));
    this.#serve(GOODBYE, (peer) => peer.onGoodbye());
    this.#serve(PING, () => {});
    detached(() => this.#tick());
  }

  get peers(): readonly Peer[] {
    return [...this.#peers.values()];
  }

  /** Follows the member list. */
  update(): void {
    const { state, local } = this.#context;
    if (state === this.#state || state === NO_STATE) return;
    this.#state = state;
    const ownAddr = memberOf(state, local.member)?.addr;
    const sessions = new Map<string, string | null>();
    for (const { id, addr, session, isNew } of state.members) {
      if (addr === ownAddr || isNew) continue;
      if (session !== undefined) sessions.set(addr, `${id} ${session.number}`);
      else if (!sessions.has(addr)) sessions.set(addr, null);
    }
    for (const addr of sessions.keys()) this.#peerAt(addr);
    for (const [addr, peer] of this.#peers) peer.setSession(sessions.get(addr));
    this.#host.onChange();
  }

  send(messages: readonly Message[]): void {
    this.update();
    this.#hasPublished = true;
    for (const peer of this.#peers.values()) peer.outbound?.send(messages);
  }

  /** Tells all publishers the number of local subscriptions to some channels. Returns the version for {@link Peer.isBehind}. */
  announce(channels: readonly string[]): number {
    const counts: Counts = channels.map((channel) => [channel, this.#subscribers.countOf(channel)]);
    const version = ++this.#version;
    for (const peer of this.#peers.values()) peer.inbound?.announce(counts, version);
    return version;
  }

  /** Says goodbye on all links, and opens no more. */
  leave(): void {
    this.#isClosing = true;
    for (const peer of this.#peers.values()) peer.outbound?.end();
  }

  close(): void {
    this.#isClosing = true;
    this.#cancelTick();
  }

  /** All `gossip()` clusters have one id, so the name counts too. */
  get #cluster(): string {
    return `${this.#context.options.clusterName} ${this.#context.state.cluster}`;
  }

  #peerAt(addr: string): Peer {
    if (!this.#peers.has(addr)) this.#peers.set(addr, new Peer(addr, this.#host));
    return this.#peers.get(addr)!;
  }

  #connect(addr: string): ReturnType<PeerHost["connect"]> {
    const { state, local, rpc } = this.#context;
    const own = memberOf(state, local.member);
    if (this.#isClosing || own === undefined) return undefined;
    return {
      connection: rpc.connect(addr, HELLO.lane),
      hello: { cluster: this.#cluster, addr: own.addr, hasPublished: this.#hasPublished },
    };
  }

  #accept(hello: Hello, reply: Reply<Counts>): void {
    const { connection } = reply;
    const isForeign = hello.cluster !== this.#cluster;
    if (isForeign || this.#isClosing || this.#links.has(connection)) return connection.close();
    this.#peerAt(hello.addr).accept(connection, hello, this.#version);
    reply.resolve(this.#subscribers.counts);
    this.#host.onChange();
  }

  #serve<Req>(method: Method<Req, null>, handle: (peer: Peer, request: Req) => void): void {
    this.#context.rpc.serve(method, (request, reply) => {
      const known = this.#links.get(reply.connection);
      if (known === undefined) return reply.connection.close();
      known.link.quietTicks = 0;
      handle(known.peer, request);
      reply.resolve(null);
    });
  }

  #tick(): void {
    const { clock, coordination, local } = this.#context;
    const hasLease = backendOf(coordination)!.hasConsensus !== false;
    const timeoutMs = hasLease ? local.timing.requestMs : GOSSIP_TIMEOUT_MS;
    this.#cancelTick = clock.setTimer(timeoutMs / TIMEOUT_TICKS, () => this.#tick());
    this.update();
    for (const [addr, peer] of this.#peers) {
      peer.tick();
      if (peer.session === undefined && !peer.inbound && !peer.outbound) this.#peers.delete(addr);
    }
    this.#host.onChange();
  }
}
