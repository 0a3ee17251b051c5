/** The leader's log conflicts with locally committed entries, as after restoring a disk. */
export class InconsistentLogError extends Error {}
