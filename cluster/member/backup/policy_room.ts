import { MAX_POLICIES, whyKept } from "../../coordination/core/reducer/policies.ts";
import type { PolicyKind, PolicyRecord } from "../../coordination/core/state.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { reclaimerOf } from "../../store/policies/reclaimer.ts";
import type { readBackup } from "./format.ts";

type Frames = ReturnType<typeof readBackup>;

/**
 * Reclaims the cluster's idle policies if those of a backup do not fit beside them. It must precede
 * the restore, during which no policy is dropped.
 *
 * @param frames Those after the policies of stores.
 * @returns The same frames, since the first may have been read.
 */
export async function makeRoomForPolicies(
  context: StoreContext,
  stores: readonly PolicyRecord[],
  frames: Frames,
): Promise<Frames> {
  await makeRoom(context, "stores", stores);
  if (!context.state.queues?.length) return frames;
  const next = await frames.next();
  if (next.value?.type === "queues") await makeRoom(context, "queues", next.value.content);
  return (async function* () {
    if (!next.done) yield next.value;
    yield* frames;
  })();
}

async function makeRoom(
  context: StoreContext,
  kind: PolicyKind,
  added: readonly PolicyRecord[],
): Promise<void> {
  const own: readonly PolicyRecord[] = context.state[kind] ?? [];
  if (new Set([...own, ...added].map(({ name }) => name)).size <= MAX_POLICIES) return;
  const names = own.filter((record) => whyKept(record) === undefined).map(({ name }) => name);
  await reclaimerOf(context, kind).reclaim(names, "mark");
}
