/** What a command returns when it changes nothing. All but `full` are BullMQ's `ErrorCode`. */
export const FAILURE = {
  noJob: -1,
  noLock: -2,
  otherState: -3,
  pendingChildren: -4,
  noParent: -5,
  otherLock: -6,
  otherParent: -7,
  isScheduled: -8,
  failedChildren: -9,
  iterationExists: -10,
  iterationsExist: -11,
  full: -100,
} as const;

/** Why a command is refused whose change no message can carry. */
export const TOO_LARGE =
  "one step would write more than 160 MiB: add or remove a flow in parts, and store large data elsewhere";

export type Failure = typeof FAILURE[keyof typeof FAILURE];
