/**
 * Explains a call that times out because other members hold up the commit index.
 *
 * @module
 */
import { listed } from "../../kit/pure/words.ts";
import { isVoter } from "../core/group/config.ts";
import type { RaftStatus } from "../core/status.ts";

/** A leader cannot tell these apart, as a follower does not respond to the entries that it refuses. */
const CAUSES = "a state machine, log store or connection is stalled or slow";

/** Returns an empty string unless an entry is durable here, and waits for members that are alive. */
export function missingAcknowledgements(status: RaftStatus, heartbeatIntervalMs: number): string {
  const { role, leader, commitIndex, durableIndex, config, progress } = status;
  if (leader === undefined || durableIndex <= commitIndex) return "";
  const entry = `entry ${commitIndex + 1}`;
  if (role !== "leader") {
    return `${leader} has not committed ${entry}: other members are unreachable, or ${CAUSES}. See the members' logs`;
  }
  const ids = progress
    .filter(({ id, match, silentMs }) =>
      isVoter(config, id) && match <= commitIndex && silentMs <= 2 * heartbeatIntervalMs
    )
    .map(({ id }) => id);
  if (ids.length === 0) return "";
  return `the voters ${
    listed(ids, ", ")
  } answer heartbeats, but have not acknowledged ${entry}: ${CAUSES}. See their logs`;
}
