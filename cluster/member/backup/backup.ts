import { Buffer } from "node:buffer";
import { bytesFromBase64 } from "../../../kit/base64.ts";
import type { State } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { restoring } from "../../store/caller/failures.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { encodeFrame, envelope, writeBackup } from "./format.ts";
import type { LeaderService, Page } from "./leader_service.ts";
import { pagesOf } from "./pages.ts";
import { stateFrames } from "./state_frames.ts";
import type { StoredFormats } from "./stored_formats.ts";
import type { BackupOptions } from "./types.ts";

const MAX_ATTEMPTS = 10;

/** The bytes of a backup. */
export function backUp(
  context: StoreContext,
  leaders: LeaderService,
  options: BackupOptions,
): AsyncGenerator<Uint8Array> {
  return writeBackup(framesOf(context, leaders, options));
}

/** One partition's share of a backup. */
export interface BackupPart {
  /** The largest fencing token in it. */
  readonly token: number;
  readonly frames: Uint8Array;
}

/** Reads a partition without any wait. `undefined` unless this member has an in-sync replica of it. */
export function localPartOf(
  { state, data }: StoreContext,
  formats: StoredFormats,
  partition: number,
): (() => BackupPart) | undefined {
  const replica = state.restore === undefined ? data.replica(partition) : undefined;
  return replica && (() => {
    const { entries, log } = replica;
    // The log's tail may have a write that a leader has acknowledged.
    const view = entries.openView(log.after(log.commitIndex, Infinity));
    const pages = [...pagesOf(view, formats)];
    entries.closeView(view);
    return {
      token: pages.reduce((token, page) => Math.max(token, page.token), 0),
      frames: Buffer.concat(pages.map(({ frame }) => bytesFromBase64(frame))),
    };
  });
}

/** The bytes of a backup, without any wait. `parts` must cover all partitions that have data. */
export function* backUpParts(
  state: State,
  parts: readonly (() => BackupPart)[],
): Generator<Uint8Array> {
  const { head, add, tail } = envelope();
  let token = state.version;
  yield head;
  for (const frame of stateFrames(state)) yield add(encodeFrame(frame));
  for (const read of parts) {
    const part = read();
    token = Math.max(token, part.token);
    yield add(part.frames);
  }
  yield add(encodeFrame({ type: "token", content: token }));
  yield tail();
}

async function* framesOf(
  context: StoreContext,
  leaders: LeaderService,
  { signal, onProgress }: BackupOptions,
): AsyncGenerator<Uint8Array> {
  // After a commit, this member's state has every setting that was acknowledged before.
  await context.propose({ type: "advance", past: 0 }, signal);
  const { partitions } = context.state;
  for (const frame of stateFrames(context.state)) yield encodeFrame(frame);
  let [entries, bytes, token] = [0, 0, 0];
  const read = async (partition: number) => {
    // Held back until the last page, as a new leader starts the partition again.
    const pages: Page[] = [];
    for (let attempts = 0; pages.at(-1)?.isLast !== true;) {
      if (context.state.restore !== undefined) throw restoring("back up");
      const { snapshot = "", index = -1 } = pages.at(-1) ?? {};
      const page = await leaders.call("read", partition, { after: { snapshot, index } }, signal);
      if (page.index === 0 && ++attempts > MAX_ATTEMPTS) {
        throw new ClusterError(
          "noLeader",
          `Cannot back up partition ${partition} as its leader was interrupted ${MAX_ATTEMPTS} times: see cluster.health, and raise leaseMs if large entries block the event loop`,
        );
      }
      pages.length = page.index;
      pages.push(page);
    }
    return pages;
  };
  // The next partition is read meanwhile, usually from another leader.
  let next = read(0);
  for (let partition = 1; partition <= partitions.length; partition++) {
    const current = next;
    next = partition < partitions.length ? read(partition) : Promise.resolve([]);
    next.catch(() => {}); // it is awaited in the next round, unless the backup ends
    for (const page of await current) {
      token = Math.max(token, page.token);
      if (page.entries === 0) continue;
      const frame = bytesFromBase64(page.frame);
      [entries, bytes] = [entries + (page.isContinued ? 0 : page.entries), bytes + frame.length];
      yield frame;
      await onProgress?.(Object.freeze({ entries, bytes }));
    }
  }
  await context.propose({ type: "advance", past: 0 }, signal);
  yield encodeFrame({ type: "token", content: Math.max(token, context.state.version) });
}
