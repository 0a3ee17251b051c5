/**
 * Detects that the service has lost history, and computes the state that a controller continues from.
 *
 * Each controller starts at a version derived from time and randomness, and the document lists the
 * skipped ranges. No version is reused, even after a restore, so a member whose version was skipped
 * knows that the service has lost data.
 *
 * @module
 */
import { isAfter, lineageOf, nextId } from "../../core/bootstrap/hello.ts";
import type { Command, Outcome } from "../../core/commands.ts";
import { migrationOf } from "../../core/migration.ts";
import { reduce } from "../../core/reducer/reduce.ts";
import { memberOf, NO_STATE, type State } from "../../core/state.ts";
import { levelOf } from "../../core/levels.ts";
import { versionAt } from "../../core/versions.ts";

/** A cluster's data in the service. */
export interface Document {
  readonly state: State;
  /** Exclusive ranges of versions that recent controllers skipped. */
  readonly gaps: readonly (readonly [after: number, next: number])[];
  /** The cluster that a new member bootstrapped in an emptied service, and that this one replaced. */
  readonly replaced?: string;
}

/** The latest state that a member has seen. */
export type Position = Pick<State, "cluster" | "version">;

const MAX_GAPS = 64;
/** For this long, a new cluster yields to an older one whose members still run. */
const YOUNG_MS = 60_000;

/**
 * `follows`: the document includes the known state. `lost`: it lacks part of it. `foreign`: it
 * belongs to another cluster.
 */
export function compareHistory(
  known: Position,
  stored: Document | undefined,
): "follows" | "lost" | "foreign" {
  if (known.cluster === "") return "follows";
  if (stored === undefined) return "lost";
  const { state: { cluster, version }, gaps, replaced } = stored;
  if (lineageOf(cluster) !== lineageOf(known.cluster)) {
    return replaced === lineageOf(known.cluster) ? "follows" : "foreign";
  }
  if (known.version > version) return "lost";
  if (cluster !== known.cluster) return isAfter(cluster, known.cluster) ? "follows" : "lost";
  return gaps.some(([after, next]) => after < known.version && known.version < next)
    ? "lost"
    : "follows";
}

/**
 * Whether a foreign cluster was just bootstrapped by a member that reached an emptied service first.
 */
export function givesWay(foreign: string, to: string, wallMs: number): boolean {
  return to < foreign && wallMs - parseInt(foreign.slice(0, 9), 16) * 1_000 < YOUNG_MS;
}

/** Input of {@link firstDocument}. */
export interface TermStart {
  readonly stored: Document | undefined;
  /** The newest state that a member knows and the service has lost. */
  readonly lost: State | undefined;
  /** For a new cluster. */
  readonly partitions: number;
  readonly hash: string;
  readonly wallMs: number;
  /** Random, from 0 to below 1. */
  readonly draw: number;
}

/** What a new controller writes first. An old state is migrated in that one write. */
export function firstDocument(start: TermStart): Document {
  const document = continued(start);
  return migrationOf(document.state).reduce(
    (before, command) => withCommand(before, command).document,
    document,
  );
}

function continued({ stored, lost, wallMs, draw, ...shape }: TermStart): Document {
  const before = stored?.state ?? NO_STATE;
  const baseVersion = Math.max(versionAt(wallMs), before.version, lost?.version ?? 0) +
    Math.floor((1 + draw) * 2 ** 18);
  if (stored !== undefined && lost === undefined) {
    return withState(stored, Object.freeze({ ...before, version: baseVersion }));
  }
  const bootstrapped = (from: State, cluster: string): Document => ({
    state: reduce(from, { type: "bootstrap", cluster, baseVersion, ...shape }, 1).state,
    gaps: [[0, baseVersion]],
  });
  if (lost === undefined) {
    return bootstrapped(NO_STATE, `${hex(wallMs / 1_000, 9)}${hex(draw * 2 ** 24, 6)}.1`);
  }
  if (stored !== undefined && lineageOf(before.cluster) !== lineageOf(lost.cluster)) {
    return { ...bootstrapped(lost, nextId(lost.cluster)), replaced: lineageOf(before.cluster) };
  }
  const newer = before.version > lost.version && !missedDeploy(stored!, lost, wallMs)
    ? before
    : lost;
  const { level } = levelOf(before) > levelOf(lost) ? before : lost;
  const later = isAfter(before.cluster, lost.cluster) ? before : lost;
  return {
    ...stored,
    ...bootstrapped(level === undefined ? newer : { ...newer, level }, nextId(later.cluster)),
  };
}

/**
 * Whether a new process has just continued a state from before all running members joined. Its version
 * is higher, but it waits for members that the lost state knows to be gone.
 */
function missedDeploy({ state, gaps }: Document, lost: State, wallMs: number): boolean {
  const [, forkVersion = 0] = gaps.find(([, next]) => next > lost.version) ?? [];
  if (forkVersion < versionAt(wallMs - YOUNG_MS) || isAfter(state.cluster, lost.cluster)) {
    return false;
  }
  return state.members.every(({ id }) => memberOf(lost, id)?.session === undefined) &&
    state.members.some(({ session, isNew }) => session ? session.number < forkVersion : !isNew);
}

/** Applies a command to a document. */
export function withCommand(
  before: Document,
  command: Command,
): { readonly document: Document; readonly outcome: Outcome } {
  const { version, baseVersion } = before.state;
  const { state, outcome } = reduce(before.state, command, version + 1 - baseVersion);
  return { document: withState(before, state), outcome };
}

/** Continues a document with the next state, and records the versions that it skips. */
export function withState(document: Document, state: State): Document {
  if (state === document.state) return document;
  const { state: { version }, gaps } = document;
  if (state.version === version + 1) return { ...document, state };
  return {
    ...document,
    state,
    gaps: [...gaps, [version, state.version] as const].slice(-MAX_GAPS),
  };
}

function hex(number: number, digits: number): string {
  return Math.floor(number).toString(16).padStart(digits, "0");
}
