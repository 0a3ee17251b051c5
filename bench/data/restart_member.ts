/** A member with a BullMQ queue. It uses only the public interface, so it also runs on release 0.5.0. */
import { Cluster } from "@ck/cluster";
import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
import { Queue, setDefaultBackendFactory } from "bullmq";
import { serveCalls } from "../../tests/support/remote.ts";
import { type Done, steadily } from "./load.ts";

const BULK_JOBS = 1_000;

let cluster: Cluster;
let queue: Queue;
let stop: () => Promise<Done>;

export const functions = {
  loaded(): void {},
  async join(listen: string, seeds: string[]): Promise<void> {
    cluster = await Cluster.join({ listen, seeds, logger: false, maxDataBytes: 2 ** 30 });
    setDefaultBackendFactory(bullmqBackend(cluster));
    queue = new Queue("mail", { connection: {} });
  },
  /** Whether this member is ready, and has a replica of every partition. */
  hasAll: (): boolean =>
    cluster.health.ready &&
    cluster.partitions.every(({ replicas }) => replicas.some(({ self }) => self)),
  /** Whether all partitions are led by others than the member at `addr`. */
  hasFailedOver: (addr: string): boolean =>
    cluster.partitions.every(({ leader }) => leader !== undefined && leader.addr !== addr),
  async fill(count: number, bytes: number): Promise<void> {
    const text = "x".repeat(bytes);
    for (let from = 0; from < count; from += BULK_JOBS) {
      await queue.addBulk(
        Array.from(
          { length: BULK_JOBS },
          (_, i) => ({ name: "send", data: { id: from + i, text } }),
        ),
      );
    }
  },
  add: async (): Promise<void> => void await queue.add("live", {}),
  addSteadily(perSecond: number): void {
    stop = steadily(perSecond, functions.add);
  },
  stop: (): Promise<Done> => stop(),
};

serveCalls(functions);
