/**
 * An internal option of `RaftNode` that sends empty appends and leadership checks at once, breaks
 * ties between pre-candidates, and doubles a leader's wait for its quorum. The control plane of a
 * cluster commits rarely, and shares its event loop with an application whose turns may be long.
 * Its value is a function, which is called with the id of each peer whose stream fails.
 */
export const CONTROL_PLANE: unique symbol = Symbol("controlPlane");
