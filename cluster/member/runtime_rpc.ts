/**
 * A member's requests to and from its peers.
 *
 * @module
 */
import { hasFeature } from "../coordination/core/features.ts";
import { MemberRpc } from "../../transport/rpc/member_rpc.ts";
import { PAGE } from "./handoff/entries.ts";
import type { RuntimeContext } from "./runtime_context.ts";
import type { MemberRuntimeOptions } from "./runtime_options.ts";

/** Until all members support binary RPC, requests go through the strategy. */
export function createMemberRpc(runtime: RuntimeContext, options: MemberRuntimeOptions): MemberRpc {
  const { clock, logger } = runtime;
  return new MemberRpc({
    transport: runtime.protocols.transport("rpc"),
    addr: options.addr,
    clock: runtime.strategy.turns ?? clock,
    defer: options.defer,
    timeoutMs: runtime.strategy.timing.requestMs,
    faults: options.faults,
    onError: (error, peer) =>
      logger.error("a member's message could not be handled", { peer, error }),
    fallback: (addr, topic, question) =>
      hasFeature(runtime.state, "binaryRpc")
        ? undefined
        : runtime.strategy.request(addr, topic === PAGE.name ? question : { topic, question }),
  });
}
