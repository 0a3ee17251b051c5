import type { Engine } from "../engine.ts";
import { Data } from "./data.ts";
import { SESSION_TOPIC } from "./leaving.ts";
import { Requests } from "./requests.ts";

/** The two sides of a member's stores: what it holds, and what it asks for. `writer` names this process. */
export function storesOf(
  engine: Engine,
  writer: string,
): { readonly data: Data; readonly requests: Requests } {
  const { clock, strategy, holdings, keeping, options: { hooks, provide, logger } } = engine;
  const { leaseMs } = strategy;
  const { wallMs } = engine.surroundings;
  const carries = hooks.partitionAssigned !== undefined || provide !== undefined;
  const data = new Data({
    clock,
    defer: keeping.defer,
    logger,
    leaseMs,
    leads: (partition) =>
      engine.leaderships.tokenOf(partition) ?? engine.soleCopies.tokenOf(partition),
    copies: keeping.copies,
    transport: strategy.protocols.transport("store"),
    member: () => strategy.member,
    commit: (command) => engine.send(command),
    isCarried: (partition, added) => !carries || holdings.isWhole(partition, added),
  });
  engine.topics.serve(SESSION_TOPIC, () => strategy.session);
  const ask: Data["ask"] = (partition, operation) => data.ask(partition, operation);
  return { data, requests: new Requests({ writer, clock, wallMs, leaseMs, ask }) };
}
