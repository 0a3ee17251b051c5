import { NotServedError } from "../../../../transport/protocols/negotiation.ts";
import type { Connection } from "../../../../transport/rpc/connection.ts";
import { TIMEOUT_TICKS } from "../core/limits.ts";
import { InboundLink, type Link, OutboundLink } from "./link.ts";
import type { Hello } from "./wire.ts";

/** What a {@link Peer} needs of its member. */
export interface PeerHost {
  /** Returns nothing while the member may not dial. */
  connect(addr: string): { readonly connection: Connection; readonly hello: Hello } | undefined;
  /** Registers a link, so that it gets its connection's requests. */
  attach(peer: Peer, link: Link): void;
  /** Messages of this peer may have been missed. */
  onGap(): void;
  /** A link has closed or made progress. */
  onChange(): void;
}

/** The two links to another member, and the rules for when its messages may have been missed. */
export class Peer {
  readonly #addr: string;
  readonly #host: PeerHost;
  inbound: InboundLink | undefined;
  outbound: OutboundLink | undefined;
  /** `null`: it is down. `undefined`: it is not in the member list. */
  session: string | null | undefined;
  /** `unused`: it has no channels, and dials when it gets one. `closed`: it has said goodbye. */
  #status: "expected" | "failed" | "unused" | "closed" = "expected";
  #ticksWithoutInbound = 0;

  constructor(addr: string, host: PeerHost) {
    this.#addr = addr;
    this.#host = host;
  }

  /** Whether its subscriptions are unknown, and will soon be known. */
  get isConnecting(): boolean {
    return this.#status === "expected" && this.outbound?.isEstablished === false;
  }

  /** Whether a publisher must wait with the messages up to this sequence number. It awaits no redial of a failed peer. */
  delays(sequence: number): boolean {
    const { outbound } = this;
    if (outbound === undefined) return false;
    return outbound.isCongested ||
      ((outbound.isEstablished || this.isConnecting) && outbound.isWriting(sequence));
  }

  /** Whether a subscription of this version must still wait for it. If it is not waited for, its next hello reports the gap. */
  isBehind(version: number): boolean {
    if (this.inbound !== undefined) return this.inbound.version < version;
    return this.#status === "expected" && this.outbound !== undefined &&
      this.#ticksWithoutInbound < TIMEOUT_TICKS;
  }

  setSession(session: string | null | undefined): void {
    const before = this.session;
    if (session === before) return;
    this.session = session;
    // It may have published without ever reaching this member. An open link reports its own end.
    const hasEnded = typeof before === "string" || typeof session !== "string";
    if (hasEnded && this.inbound === undefined && this.#status !== "closed") this.#host.onGap();
    if (typeof session === "string") this.#expect();
    else if (this.#status === "expected" && this.inbound === undefined) this.#status = "failed";
  }

  /** Accepts the peer's link, and dials back. Closing its earlier link keeps its messages in order. */
  accept(connection: Connection, hello: Hello, version: number): void {
    this.inbound?.connection.close();
    const link = this.inbound = new InboundLink(connection, this.#host.onChange);
    link.version = version;
    this.#host.attach(this, link);
    connection.closeListeners.add(() => {
      this.inbound = undefined;
      if (this.#status !== "closed") this.#host.onGap();
      this.#host.onChange();
    });
    if (hello.hasPublished) this.#host.onGap();
    this.#expect();
  }

  onGoodbye(): void {
    this.#status = "closed";
    this.outbound?.connection.close();
  }

  tick(): void {
    this.inbound?.tick();
    this.outbound?.tick();
    if (!this.#isWanted) return;
    this.#dial();
    // For as long as a live member cannot be heard, more of its messages may be missed.
    if (this.inbound === undefined && ++this.#ticksWithoutInbound % TIMEOUT_TICKS === 0) {
      this.#host.onGap();
    }
  }

  get #isWanted(): boolean {
    return this.#status !== "closed" &&
      (this.inbound !== undefined ||
        (typeof this.session === "string" && this.#status !== "unused"));
  }

  #expect(): void {
    this.#status = "expected";
    this.#ticksWithoutInbound = 0;
    this.#dial();
  }

  #dial(): void {
    const dialled = this.outbound === undefined ? this.#host.connect(this.#addr) : undefined;
    if (dialled === undefined || dialled.connection.isClosed) return;
    const link = this.outbound = new OutboundLink(dialled.connection, this.#host.onChange);
    this.#host.attach(this, link);
    link.connection.closeListeners.add((cause) => this.#onOutboundClosed(link, cause));
    link.open(dialled.hello);
  }

  #onOutboundClosed(link: OutboundLink, cause: unknown): void {
    this.outbound = undefined;
    this.#host.onChange();
    if (this.#status === "closed") return;
    if (cause instanceof NotServedError && this.#status !== "failed" && this.inbound) {
      // Its hello has overtaken the refusal: it has just created its first channel.
      this.#status = "failed";
      return this.#dial();
    }
    this.#status = cause instanceof NotServedError ? "unused" : "failed";
    if (link.isEstablished && this.#isWanted) this.#dial();
  }
}
