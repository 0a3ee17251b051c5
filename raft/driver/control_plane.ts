import type { NodeId } from "../core/entry.ts";
import type { Message } from "../core/message.ts";

/**
 * An internal option of `RaftNode` that sends empty appends and leadership checks at once, breaks
 * ties between pre-candidates, doubles a leader's wait for its quorum, and lets a learner campaign
 * on request. The control plane of a cluster commits rarely, and shares its event loop with an
 * application whose turns may be long. Its value is a {@link ControlPlane}.
 */
export const CONTROL_PLANE: unique symbol = Symbol("controlPlane");

/** What a node tells and asks the cluster that embeds it. */
export interface ControlPlane {
  /** Called for each peer whose stream fails. */
  unreachable(peer: NodeId): void;
  /** Called for each stream that is refused as the peer's storage ID cannot be persisted. */
  unwritable(error: unknown): void;
  /** Whether to process a message. One that is not processed counts as lost. */
  accepts(message: Message): boolean;
}
