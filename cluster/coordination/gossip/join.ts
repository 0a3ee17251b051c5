import { resolveAll } from "../../../discovery/resolve_all.ts";
import { scuttlebutt } from "../../../gossip/scuttlebutt/scuttlebutt.ts";
import { abortable } from "@std/async";
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { listed } from "../../../kit/pure/words.ts";
import { JoinError } from "../../../membership/errors.ts";
import { Node } from "../../../membership/node.ts";
import type { Protocols } from "../../../transport/protocols/protocols.ts";
import { ClusterError } from "../errors.ts";
import type { StrategyOptions } from "../strategy.ts";
import { withPackets } from "../../../transport/rpc/packets.ts";
import { OldHandshakeError, SecretError } from "../../../transport/rpc/secret.ts";
import { UnreachableError } from "../../../transport/transport.ts";
import { OtherStrategies } from "../seeds/other_strategies.ts";
import { Rejections, SECRET_GRACE_MS } from "../seeds/rejections.ts";
import { EARLY_START_MS, WAIT_ENDED } from "../seeds/start_waits.ts";
import { withPort } from "../seeds/seed_list.ts";

/** A crash is detected after about twenty rounds. */
const ROUND_MS = 250;
/** Interval for probing seeds that are not members. */
const REJOIN_MS = 5_000;
const MAX_OLD_ADDRS = 64;

/** How a member of `gossip()` finds the others. */
export class GossipJoin {
  readonly #options: StrategyOptions;
  readonly #alone = Promise.withResolvers<void>();
  #denied: SecretError | undefined;
  readonly #rejections: Rejections;
  /** When each peer has last answered with the old handshake. */
  readonly #oldSeenMs = new Map<string, number>();
  #awaited: (() => string) | undefined;
  #logged: string | undefined;
  readonly #protocols: Protocols;
  readonly #otherStrategies: OtherStrategies;
  /** Resolves once all failed dials so far have been examined. */
  #examined: Promise<unknown> = Promise.resolve();

  /** @param isAlone Whether the member has started, and has no peer. */
  constructor(options: StrategyOptions, protocols: Protocols, isAlone: () => boolean) {
    this.#options = options;
    this.#protocols = protocols;
    this.#rejections = new Rejections(options.hasOwnPort);
    this.#otherStrategies = new OtherStrategies({ ...options, own: "gossip", protocols, isAlone });
  }

  /** What the start waits for, one line each. */
  get waitsFor(): readonly string[] {
    return this.#awaited === undefined ? [] : [`waits for ${this.#awaited()}`];
  }

  /** The peers that are too old to exchange any gossip with. */
  get oldAddrs(): readonly string[] {
    const sinceMs = this.#options.clock.now() - 3 * REJOIN_MS;
    return [...this.#oldSeenMs].flatMap(([addr, seenMs]) => seenMs > sinceMs ? addr : []);
  }

  /** The HTTP errors of peers' servers with their remedies, as a suffix for a message; empty without any. */
  get causes(): string {
    const { messages } = this.#rejections;
    return messages.size === 0 ? "" : `: ${listed([...messages.values()], "; ")}`;
  }

  /** Makes the node that gossips. */
  async node(signal: AbortSignal): Promise<Node> {
    const { name, clusterName, clock, wallMs, random, logger, profile } = this.#options;
    const { discovery, minClusterSize = 1, evictAfterMs } = this.#options;
    const [advertiseAddr] = await resolveAll([profile().addr], { signal });
    return new Node({
      name,
      clusterName,
      advertiseAddr: advertiseAddr!,
      gossip: scuttlebutt({
        gossipIntervalMs: ROUND_MS,
        maxPacketBytes: 16_384,
        warnValueBytes: 16_384,
        downExpiryMs: Math.max(900_000, evictAfterMs),
      }),
      transport: withPackets(this.#protocols, (error) => {
        if (error instanceof OldHandshakeError) {
          trimOldest(this.#oldSeenMs.set(error.address, clock.now()), MAX_OLD_ADDRS);
        } else if (error instanceof SecretError) this.#denied = error;
        if (!(error instanceof UnreachableError)) return;
        this.#rejections.record(error.address, error);
        const examined = this.#otherStrategies.examine(error.address, error);
        this.#examined = this.#examined.then(() => examined);
      }, (error) => this.#rejections.reworded(error)),
      ...(discovery !== undefined && { discovery: withPort(discovery, advertiseAddr!) }),
      minClusterSize,
      rejoinIntervalMs: REJOIN_MS,
      generation: Math.floor(wallMs()),
      clock,
      random,
      logger,
    });
  }

  /** Lets `join()` resolve without the missing members. */
  beginAlone(): void {
    this.#alone.resolve();
  }

  /** Resolves once a peer is reached, or none is required. */
  async join(node: Node, signal: AbortSignal): Promise<void> {
    const { seeds, minClusterSize = 1, clock, logger } = this.#options;
    const earlyUntilMs = clock.now() + EARLY_START_MS;
    try {
      await node.start(seeds, { signal });
    } catch (error) {
      if (!(error instanceof JoinError)) throw error;
      await this.#refuseOtherSecret(node, signal);
      await this.#refuseOtherStrategy(node, signal);
      // A name conflict means that this member reached itself at another address.
      const hasReached = error.failures.some(({ cause }) => cause === "name") ||
        this.oldAddrs.length > 0;
      if (node.peers.length === 1 && !hasReached) {
        this.#waitFor(() =>
          this.causes !== ""
            ? `a seed${this.causes}`
            : `${listed(seeds, ", ")}, where no member responds: start one${
              clock.now() < earlyUntilMs ? "" : ", or continue without them with recover()"
            }`
        );
        await this.#until(untilPeer(node, signal), node, signal);
      }
    }
    await this.#refuseOtherSecret(node, signal);
    await this.#refuseOtherStrategy(node, signal);
    if (!node.admitted) {
      this.#waitFor(() =>
        `${minClusterSize} members (minClusterSize)${node.health.isolated ? this.causes : ""}`
      );
      await this.#until(node.ready, node, signal);
    }
    if (this.#awaited !== undefined) logger.warn(WAIT_ENDED);
    this.#awaited = undefined;
  }

  #waitFor(awaited: () => string): void {
    this.#awaited = awaited;
    this.#logWait();
  }

  /** The cause and the advice can change during a wait. */
  #logWait(): void {
    const [line] = this.waitsFor;
    if (this.#logged !== (this.#logged = line)) this.#options.logger.warn(line!);
  }

  /** A seed of another strategy may start during the wait. */
  async #until(reached: Promise<unknown>, node: Node, signal: AbortSignal): Promise<void> {
    const ended = abortable(Promise.race([reached, this.#alone.promise]), signal).then(() => true);
    while (!await within(this.#options.clock, REJOIN_MS, ended)) {
      await this.#refuseOtherStrategy(node, signal);
      this.#logWait();
    }
  }

  async #refuseOtherStrategy(node: Node, signal: AbortSignal): Promise<void> {
    if (node.peers.length > 1) return;
    await this.#examined;
    if (this.#otherStrategies.refusal === undefined) return;
    await within(this.#options.clock, SECRET_GRACE_MS, untilPeer(node, signal));
    const { refusal } = this.#otherStrategies;
    if (node.peers.length === 1 && refusal !== undefined) throw refusal;
  }

  async #refuseOtherSecret(node: Node, signal: AbortSignal): Promise<void> {
    if (this.#denied === undefined || node.peers.length > 1) return;
    await within(this.#options.clock, SECRET_GRACE_MS, untilPeer(node, signal));
    if (node.peers.length === 1) throw new ClusterError("otherSecret", this.#denied.message);
  }
}

async function untilPeer(node: Node, signal: AbortSignal): Promise<void> {
  for await (const { length } of node.watch({ signal })) if (length > 1) return;
}
