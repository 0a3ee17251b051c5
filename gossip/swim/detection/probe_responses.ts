import type { Address } from "../../strategy.ts";
import type { Acks } from "./acks.ts";
import { DEFAULT_PORT, formatAddress, sameBytes } from "../members/address.ts";
import type { Tombstones } from "../members/tombstones.ts";
import type { Dissemination } from "../dissemination/dissemination.ts";
import type { MemberTable } from "../members/member_table.ts";
import type { Alive, IndirectPing, Ping } from "../messages.ts";
import type { SwimSettings } from "../options.ts";
import { pingFrom } from "./probe.ts";
import type { Self } from "../members/self.ts";
import type { Turn } from "../turn.ts";

/** Dependencies of {@link ProbeResponder}. */
export interface ProbeResponderOptions {
  readonly turn: Turn;
  readonly settings: SwimSettings;
  readonly self: Self;
  readonly table: MemberTable;
  readonly dissemination: Dissemination;
  readonly tombstones: Tombstones;
  readonly acks: Acks;
  /** Returns the payload of an ack to the named node. */
  readonly payloadFor: (name: string) => Uint8Array | undefined;
}

/** Acknowledges pings, relays indirect probes, and checks whether tombstoned nodes are alive. */
export class ProbeResponder {
  readonly #parts: ProbeResponderOptions;

  constructor(options: ProbeResponderOptions) {
    this.#parts = options;
  }

  /**
   * Acknowledges a ping. Drops pings for another name, which target a previous owner of the
   * address.
   */
  ping(ping: Ping): void {
    const { turn, self, dissemination, payloadFor } = this.#parts;
    if (ping.node !== "" && ping.node !== self.name) {
      return turn.refuse("name", `Received a ping for another node: ${ping.node}`);
    }
    const to = this.#source(ping);
    if (to === undefined) return;
    dissemination.send(to, {
      type: "ack",
      seqNo: ping.seqNo,
      payload: payloadFor(ping.sourceNode),
    });
  }

  /** Relays an indirect probe. Forwards the ack, or on timeout sends a nack if requested. */
  relay(request: IndirectPing): void {
    const { turn, settings, self, dissemination, acks } = this.#parts;
    const requester = this.#source(request);
    if (requester === undefined) return;
    const port = request.port === 0 ? DEFAULT_PORT : request.port;
    const target = formatAddress({ addr: request.target, port });
    if (target === undefined) {
      return turn.refuse(
        "address",
        `An indirect ping has an invalid target of ${request.target.length} bytes`,
      );
    }
    if (!acks.hasCapacity) return turn.refuse("limit", "Too many indirect probes are in progress");
    const response = { seqNo: request.seqNo };
    const seqNo = acks.expectWithin(settings.probeTimeoutMs, {
      turn,
      acked: () => dissemination.send(requester, { type: "ack", ...response, payload: undefined }),
      timedOut: () => {
        if (request.nack) dissemination.send(requester, { type: "nack", ...response });
      },
    });
    dissemination.send(target, pingFrom(self, { seqNo, node: request.node }));
  }

  /** Pings a tombstoned node, and passes the update to `accept` if it responds. */
  verify(update: Alive, accept: (update: Alive) => void): void {
    const { turn, settings, self, dissemination, tombstones, acks } = this.#parts;
    const port = update.port === 0 ? DEFAULT_PORT : update.port;
    const to = formatAddress({ addr: update.addr, port });
    if (to === undefined || !acks.hasCapacity) return;
    const seqNo = acks.expectWithin(settings.probeTimeoutMs, {
      turn,
      acked: () => {
        tombstones.forget(update.node);
        accept(update);
      },
    });
    dissemination.send(to, pingFrom(self, { seqNo, node: update.node }));
  }

  #source(message: Ping | IndirectPing): Address | undefined {
    const { sourceAddr: addr, sourcePort: port, sourceNode } = message;
    const known = this.#parts.table.named(sourceNode);
    // Fast path: reuse the formatted address.
    if (known !== undefined && known.port === port && sameBytes(known.addr, addr)) {
      return known.address;
    }
    const to = port === 0 ? undefined : formatAddress({ addr, port });
    if (to === undefined) {
      this.#parts.turn.refuse("source", `A ${message.type} has no valid source address`);
    }
    return to;
  }
}
