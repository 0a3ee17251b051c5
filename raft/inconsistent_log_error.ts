/** The leader's log contradicts what this node has committed, as after a disk was restored. */
export class InconsistentLogError extends Error {}
