/** For this long after a start, absent members may be starting too, so no message advises `recover()`. */
export const EARLY_START_MS = 20_000;

/** A wait for other members is logged once it has lasted this long. */
export const WARN_AFTER_MS = 2_000;

/** The line that follows a logged wait for other members. */
export const WAIT_ENDED = "the wait for other members is over";
