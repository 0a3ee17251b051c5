/**
 * Steps that cannot be split, and that no message can carry. A lower limit stands for the real one of
 * 160 MiB.
 *
 * @module
 */
import type { FlowNode } from "../../../cluster/services/bullmq/core/add.ts";
import { JOB_STATES } from "../../../cluster/services/bullmq/core/records.ts";
import { MAX_CHANGE_BYTES } from "../../../cluster/store/core/change.ts";
import { expect, replace } from "./checks.ts";
import { jobOf } from "./holders.ts";
import { KIB } from "./invariants.ts";
import type { Site } from "./site.ts";

const LIMIT_BYTES = 192 * KIB;
const CHILDREN = 32;

/** Flows that are too large share their batches with other jobs' commands. Only the flows fail. */
export async function oversizedFlows(site: Site): Promise<void> {
  const { world, invariants } = site;
  const jobs = site.jobQueue("orders"), flows = site.jobQueue("flows");
  invariants.itemBytes = 2 * LIMIT_BYTES;
  invariants.maxChangeBytes = LIMIT_BYTES;
  const close = jobs.work(() => ({ result: "done" }), { concurrency: 8 });
  const send = async () => {
    for (let round = 0; round < 4; round++) {
      const addSome = () => Array.from({ length: 8 }, () => jobs.add("order", {}));
      const before = addSome();
      await site.sleep(world.int(8) * world.network.latencyMs());
      const flow = flowOf(site, flows.name, `large${round}`, 1.2 * LIMIT_BYTES);
      const outcome = flows.producer.call(flows.name, "addFlow", flow).then(
        () => "accepted",
        (error) => error.reason ?? String(error),
      );
      const added = await Promise.all([...before, ...addSome()]);
      expect(added.every(Boolean), "a job was refused with an oversized flow");
      expect(await outcome === "tooLarge", `an oversized flow was ${await outcome}`);
    }
  };
  const leader = site.members.find(({ cluster }) => cluster.isLeader("bullmq"));
  const failOver = () =>
    site.sleep(20 * world.random() * world.network.latencyMs()).then(() =>
      replace(site, [leader!])
    );
  await Promise.all([send(), leader && world.chance(0.4) && failOver()]);
  await site.until(10_000, () => jobs.pending.size > 0 && "jobs beside an oversized flow wait");
  await close();
  expect(await flows.count(...JOB_STATES) === 0, "an oversized flow exists in part");
  const flow = flowOf(site, flows.name, "small", 0.8 * LIMIT_BYTES);
  await flows.producer.call(flows.name, "addFlow", flow);
  expect(await flows.count(...JOB_STATES) === flow.length, "a flow that fits is incomplete");
  invariants.maxChangeBytes = MAX_CHANGE_BYTES;
  await Promise.all([jobs.obliterate(), flows.obliterate()]);
}

function flowOf(site: Site, queue: string, id: string, bytes: number): FlowNode[] {
  const script = site.pick(["ascii", "chinese", "emoji"] as const);
  const children = Array.from({ length: CHILDREN }, (_, i) => ({
    ...jobOf(`${id}.${i}`, site.text("", bytes / CHILDREN, script), 0),
    parent: { id, queueKey: queue },
  }));
  return [{ ...jobOf(id, "", 0), hasChildren: true }, ...children].map((job) => ({ queue, job }));
}
