/**
 * Reports a member's jobs, locks and singletons.
 *
 * @module
 */
import type { HolderStatus, InventoryQuery } from "../../../dashboard/core/inventory.ts";
import { nameOf } from "../../coordination/core/state.ts";
import { selected } from "../../member/monitoring/inventory/sizes.ts";
import type { InventoryPart, ServiceContext } from "../../member/service.ts";
import { JOB_SERVICE, type JobsInventory } from "./engine/method.ts";

const NO_JOBS: JobsInventory = { jobs: [], held: [], wanted: [], clientTickets: [] };
/** Stands for a member's name. Clients have none. */
const CLIENT = "(client)";

export function jobInventory(context: ServiceContext, query: InventoryQuery): InventoryPart {
  const { details } = query;
  const work = context.components.find(JOB_SERVICE)?.inventory ?? NO_JOBS;
  const heldByClients = work.clientTickets.filter(({ isHeld }) => isHeld).length;
  return {
    jobs: selected(work.jobs, query).map((job) =>
      details ? job : { ...job, runs: job.runs.map(({ error: _, ...run }) => run) }
    ),
    counts: {
      locks: work.held.filter(({ grant }) => grant.kind === "lock").length + heldByClients,
      lockWaiters: work.wanted.filter(({ kind }) => kind === "lock").length +
        work.clientTickets.length - heldByClients,
      singletons: work.held.filter(({ grant }) => grant.kind === "duty").length,
    },
    ...(details && {
      locks: selected([...holdersOf(context, work, "lock"), ...clientLocksOf(work)], query),
      singletons: selected(holdersOf(context, work, "duty"), query),
    }),
  };
}

function holdersOf(
  { local, wallMs }: ServiceContext,
  { held, wanted }: JobsInventory,
  kind: "lock" | "duty",
): readonly HolderStatus[] {
  const [member, nowMs] = [nameOf(local.member), wallMs()];
  const waiting = Map.groupBy(wanted.filter((one) => one.kind === kind), ({ name }) => name);
  return [
    ...held.filter(({ grant }) => grant.kind === kind).map(({ grant, ageMs }) => ({
      name: grant.name,
      holder: member,
      sinceMs: Math.round(nowMs - ageMs),
      token: grant.token,
      waiters: [],
    })),
    ...[...waiting].map(([name, { length }]) => ({ name, waiters: [{ member, count: length }] })),
  ];
}

function clientLocksOf({ clientTickets }: JobsInventory): readonly HolderStatus[] {
  return [...Map.groupBy(clientTickets, ({ grant }) => grant.name)].map(([name, tickets]) => {
    const held = tickets.find(({ isHeld }) => isHeld);
    const count = tickets.length - (held ? 1 : 0);
    return {
      name,
      ...held && { holder: CLIENT, token: held.grant.token },
      waiters: count > 0 ? [{ member: CLIENT, count }] : [],
    };
  });
}
