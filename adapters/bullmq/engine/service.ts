import { detached } from "../../../kit/context.ts";
import type { StoreContext } from "../../../store/client/member.ts";
import { BULLMQ } from "../../../store/core/keys.ts";
import { BullmqLeader } from "./leader.ts";
import type { BullmqService } from "./method.ts";
import { sendRequest } from "./send.ts";

/** Creates a member's {@link BullmqService}. It keeps a leader for each led partition that has BullMQ's jobs. */
export function createService(context: StoreContext): BullmqService {
  const { data, watchers } = context;
  const leaders = new Map<number, BullmqLeader>();
  let isClosed = false;
  watchers.subscribe(() => {}, () => {
    isClosed = true;
    for (const leader of leaders.values()) leader.close();
  });
  data.budget.onBullmqPressure = () => leaders.forEach((leader) => leader.trimEvents());
  return {
    get queues() {
      return [...leaders.values()].flatMap(({ queues }) => queues);
    },
    send: (partition, request, isRelayed) => sendRequest(context, partition, request, isRelayed),
    wait: (partition, wait) => leaders.get(partition)?.wait(wait) ?? Promise.resolve(false),
    update(partition, isCalled) {
      const current = data.leaderOf(partition);
      if (isClosed || leaders.get(partition)?.store === current) return;
      leaders.get(partition)?.close();
      leaders.delete(partition);
      if (current === undefined || !(isCalled || current.replica.entries.tableOf(BULLMQ))) return;
      leaders.set(partition, detached(() => new BullmqLeader(context, partition, current)));
    },
  };
}
