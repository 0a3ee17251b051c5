import type { CommandContext } from "../../member/service.ts";
import { nextTurn } from "../../store/caller/scans.ts";
import type { CommandResponse } from "./core/partition.ts";
import { placementOf } from "./core/records.ts";
import { sendRequest } from "./engine/send.ts";

/** Acts as `obliterate({ force: true })`, since only a worker would release the jobs of a crashed one. */
export async function clearBullmqQueue(
  queue: string,
  { runtime, signal }: CommandContext,
): Promise<void> {
  const partition = runtime.host.partition(placementOf(queue));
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
