/** From this protocol level no leader takes a closed connection for an exit, so a member's tasks can outlast its lease. */
export const OUTAGE_LEVEL = 4;

/** From this protocol level leaders mark the tasks of a crashed worker as suspects. */
export const SUSPECT_LEVEL = 4;
