/**
 * Finds the copy of the cluster state that members keep beside their data.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { IDENTITY, STATE } from "../../../coordination/codec.ts";
import { lineageOf } from "../../../coordination/core/bootstrap/hello.ts";
import type { State } from "../../../coordination/core/state.ts";
import { isState } from "../../../coordination/external/document.ts";
import { isValidFrame } from "../format.ts";
import { stateFrames } from "../state_frames.ts";
import { memberDirectoryOf, type Source } from "./sources.ts";

/** A cluster state and its file. */
export interface SavedState {
  readonly path: string;
  readonly state: State;
}

/** The files that may hold a state: `state.json` with Raft, `member.json` with etcd and PostgreSQL. */
export function statePathsOf(sources: readonly Source[]): readonly string[] {
  const directories = new Set(sources.flatMap((one) => [one.directory, memberDirectoryOf(one)]));
  return [...directories].flatMap((one) => [join(one, "state.json"), join(one, "member.json")]);
}

/** The newest readable state of a cluster. A member may have joined another since it set data aside. */
export async function newestState(
  sources: readonly Source[],
  lineage: string,
): Promise<SavedState | undefined> {
  let newest: SavedState | undefined;
  for (const path of statePathsOf(sources)) {
    const state = await readState(path);
    if (state === undefined || lineageOf(state.cluster) !== lineage) continue;
    if (state.version > (newest?.state.version ?? -1)) newest = { path, state };
  }
  return newest;
}

/** The files have no checksum, and a value that a restore rejects would spoil the whole backup. */
async function readState(path: string): Promise<State | undefined> {
  try {
    const json = JSON.parse(await readFile(path, "utf8"));
    const state = path.endsWith("member.json") ? IDENTITY.decode(json).state : STATE.decode(json);
    const isUsable = isState(state) && stateFrames(state).every(isValidFrame) &&
      isValidFrame({ type: "token", content: state.version });
    return isUsable ? state : undefined;
  } catch {
    return undefined;
  }
}
