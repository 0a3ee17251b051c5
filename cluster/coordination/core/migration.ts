/**
 * State below the lowest protocol level of this release. A member replays it under its own rules,
 * but serves nothing from it: the first controller of this release raises its level.
 *
 * @module
 */
import type { Command } from "./commands.ts";
import { levelOf, MIN_PROTOCOL, supports } from "./levels.ts";
import { memberNamed, type MemberRecord, type Profile, type State } from "./state.ts";

/** Whether a state is below {@link MIN_PROTOCOL}. That includes the lack of any state. */
export function needsMigration(state: State): boolean {
  return levelOf(state) < MIN_PROTOCOL;
}

/** Whether a peer announces only protocol versions that this release no longer speaks. */
export function isOldPeer({ protocols = [1, 1] }: Pick<Profile, "protocols">): boolean {
  return protocols[1] < MIN_PROTOCOL;
}

/** The members whose records keep the level from rising. */
export function oldMembers(state: State): readonly MemberRecord[] {
  return state.members.filter((member) => !supports(member, MIN_PROTOCOL));
}

/**
 * The commands that raise a state to {@link MIN_PROTOCOL}, which no old member may be running on.
 * Every release can continue from any prefix that lacks the last one.
 */
export function migrationOf(state: State): readonly Command[] {
  if (!needsMigration(state)) return [];
  return [
    ...oldMembers(state).map(({ name }): Command => (
      { type: "update", name, profile: { protocols: [levelOf(state), MIN_PROTOCOL] } }
    )),
    { type: "upgrade", level: MIN_PROTOCOL },
  ];
}

/**
 * Whether a controller of 0.9.0 waits for this member before it raises the level. It learns of the
 * member's new range only from a request that also announces the state's level.
 */
export function isAwaited(state: State, name: string): boolean {
  const record = memberNamed(state, name);
  return needsMigration(state) && record !== undefined && isOldPeer(record);
}
