import type { MemberContext } from "../coordination/member_context.ts";
import { Data, type DataOptions } from "./data.ts";
import { SESSION_TOPIC } from "./leaving.ts";
import type { Persistence } from "./persistence.ts";
import { Requests } from "./requests.ts";

/** Options of {@link storesOf}. */
export interface StoresOptions extends Pick<DataOptions, "leads" | "isCarried"> {
  /** Identifies this process for deduplication. */
  readonly writer: string;
  readonly persistence: Persistence;
}

/** Creates the server and the client side of a member's data plane. */
export function storesOf(
  context: MemberContext,
  { writer, persistence, leads, isCarried }: StoresOptions,
): { readonly data: Data; readonly requests: Requests } {
  const { clock, wallMs, local, logger } = context;
  const { leaseMs } = local;
  const data = new Data({
    clock,
    defer: persistence.defer,
    logger,
    leaseMs,
    leads,
    copies: persistence.copies,
    transport: context.protocols.transport("store"),
    member: () => local.member,
    commit: (command) => context.propose(command),
    isCarried,
  });
  context.rpc.serve(SESSION_TOPIC, () => local.session);
  const ask: Data["ask"] = (partition, operation) => data.ask(partition, operation);
  return { data, requests: new Requests({ writer, clock, wallMs, leaseMs, ask }) };
}
