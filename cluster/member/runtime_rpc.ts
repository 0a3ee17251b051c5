/**
 * A member's requests to and from its peers.
 *
 * @module
 */
import { MemberRpc } from "../../transport/rpc/member_rpc.ts";
import type { RuntimeContext } from "./runtime_context.ts";
import type { MemberRuntimeOptions } from "./runtime_options.ts";

/** Opens the member's binary RPC. */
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
  });
}

/** Whether a request is a call of a method over the control plane's RPC, as a member of 0.9.0 sends until it has joined. */
export function isTopicRequest(
  request: unknown,
): request is { readonly topic: string; readonly question: unknown } {
  return typeof (request as { readonly topic?: unknown } | undefined)?.topic === "string";
}
