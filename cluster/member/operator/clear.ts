/**
 * Deletes the data of a queue or a kind of objects, whether or not the program still has it.
 *
 * @module
 */
import type { CommandResponse } from "../../services/bullmq/core/partition.ts";
import { placementOf as bullmqPlacementOf } from "../../services/bullmq/core/records.ts";
import { sendRequest } from "../../services/bullmq/engine/send.ts";
import { listed, shown } from "../../../kit/pure/words.ts";
import { parseKey, placementOf, resultKey, taskKey } from "../../services/queues/core/records.ts";
import { assertName } from "../../services/queues/caller/arguments.ts";
import { sendCommand } from "../../services/queues/caller/send.ts";
import { clearEntries, listEntries } from "../../store/caller/prefix_calls.ts";
import { nextTurn } from "../../store/caller/scans.ts";
import { kindPrefixesOf } from "../../store/core/keys.ts";
import { forgetAlarms, gatherInventory } from "../monitoring/inventory/gather.ts";
import type { CommandContext } from "./host.ts";

const CONCURRENT_REMOVALS = 256;

/** Tasks go through their leader, which has an index of them and keeps the active ones. */
export async function clearQueue(
  queue: string,
  { cluster, runtime, signal }: CommandContext,
): Promise<void> {
  assertName("clear a queue", "its name", queue);
  const remove = (name: string) =>
    sendCommand(runtime, cluster.partition(placementOf(name)), { type: "remove", queue, name });
  for await (const entries of listEntries(runtime, taskKey(queue, ""), signal)) {
    for (let at = 0; at < entries.length; at += CONCURRENT_REMOVALS) {
      signal.throwIfAborted();
      const slice = entries.slice(at, at + CONCURRENT_REMOVALS);
      await Promise.all(slice.map(([key]) => remove(parseKey(key).name)));
      await nextTurn(runtime);
    }
  }
  await clearEntries(runtime, resultKey(queue, ""), signal);
}

/** A declared kind is refused, as its activations would go on with their copy of the deleted data. */
export async function clearKind(kind: string, { runtime, signal }: CommandContext): Promise<void> {
  const { kinds, missing } = await gatherInventory(runtime, {
    details: false,
    prefix: kind,
    limit: 1,
  });
  const refusal = (why: string) => new Error(`Cannot clear the kind ${shown(kind)} as ${why}`);
  if (kinds.some(({ name, members }) => name === kind && members > 0)) {
    throw refusal(
      "a member declares it: deploy without it first, or let its objects call destroy()",
    );
  }
  if (missing.length > 0) {
    throw refusal(`${listed(missing, ", ")} did not respond, and may declare it: see status`);
  }
  // In this order, an interrupted command leaves no alarm whose object has lost its data.
  const { alarms, storage } = kindPrefixesOf(kind);
  await clearEntries(runtime, alarms, signal);
  await forgetAlarms(runtime, kind);
  await clearEntries(runtime, storage, signal);
}

/** Acts as `obliterate({ force: true })`, since only a worker would release the jobs of a crashed one. */
export async function clearBullmqQueue(
  queue: string,
  { cluster, runtime, signal }: CommandContext,
): Promise<void> {
  const partition = cluster.partition(bullmqPlacementOf(queue));
  const sender = runtime.uniqueName();
  let sequence = 0;
  const send = async (command: "setPaused" | "obliterate"): Promise<unknown> => {
    signal.throwIfAborted();
    await nextTurn(runtime);
    sequence++;
    const text = JSON.stringify([[command, queue, true]]);
    const batch = { kind: "batch", text, isRead: false, sender, sequence } as const;
    const [response]: [CommandResponse] = JSON.parse(
      await sendRequest(runtime, partition, batch, false),
    );
    if (typeof response === "string") throw new Error(`Cannot clear the queue as ${response}`);
    return response === null ? "more" : response[0];
  };
  await send("setPaused");
  let outcome: unknown = "more";
  while (outcome === "more") outcome = await send("obliterate");
  if (outcome !== "done") {
    throw new Error("Cannot clear the queue as it was resumed meanwhile: repeat the command");
  }
}
