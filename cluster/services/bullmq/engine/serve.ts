import {
  ProcedureHost,
  type ProcedureKind,
  serveProcedure,
} from "../../../member/procedures/procedure_host.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { BULLMQ, BULLMQ_NAMESPACE } from "../../../store/core/keys.ts";
import type { PartitionLeader } from "../../../store/server/partition_leader.ts";
import { BullmqPartition } from "../core/partition.ts";
import { BullmqLeader, CALL_SUBJECT, type SingleSteps } from "./leader.ts";
import { BULLMQ_SERVICE, type BullmqService, WAIT } from "./method.ts";
import { sendRequest } from "./send.ts";

const KIND: ProcedureKind = {
  group: BULLMQ,
  loadSubject: "loading BullMQ's jobs",
  callSubject: CALL_SUBJECT,
  isEager: false,
};

/** Lets a member lead BullMQ's jobs, even if its program does not use them. */
export function serveBullmq(context: StoreContext): void {
  context.rpc.respond(
    WAIT,
    async ([partition, wait]) => await serviceOf(context).wait(partition, wait),
  );
  serveProcedure(context, KIND, BULLMQ_SERVICE, createService);
}

/** Returns the member's one instance, which is created on first use. */
export function serviceOf(context: StoreContext): BullmqService {
  return context.components.get(BULLMQ_SERVICE, () => createService(context));
}

function createService(context: StoreContext): BullmqService {
  const singleSteps = new WeakMap<PartitionLeader, SingleSteps>();
  const host = new ProcedureHost(context, KIND, function* (led) {
    const { leader } = led;
    const core = new BullmqPartition((key) => leader.core.tail.get(key).text);
    yield* core.load(leader.replica.entries);
    if (!singleSteps.has(leader)) singleSteps.set(leader, new Map());
    return new BullmqLeader(context, led, core, singleSteps.get(leader)!);
  });
  context.data.budget.pressureListeners.set(BULLMQ_NAMESPACE, () => {
    for (const leader of host.values()) leader.trimEvents();
  });
  return {
    host,
    get queues() {
      return [...host.values()].flatMap(({ queues }) => queues);
    },
    send: (partition, request, isRelayed) => sendRequest(context, partition, request, isRelayed),
    wait: (partition, wait) => host.get(partition)?.wait(wait) ?? Promise.resolve(false),
  };
}
