import type { Attempt, CopyId, Fill } from "./change.ts";

/** What a leader wants. */
export type ReignEffect =
  /** Everything is to be sent to a copy, from the beginning. */
  | { readonly type: "fill"; readonly fill: Fill }
  /** A copy has everything, and is waited for from now on: commit it as synced. */
  | { readonly type: "promote"; readonly copy: CopyId; readonly number: number }
  /** A copy is silent: commit it as behind, so that writes go on. */
  | { readonly type: "demote"; readonly copy: CopyId; readonly number: number }
  /** A copy was waited for, and is silent before it was committed as synced: commit a new number, so that it never is by the old one. */
  | { readonly type: "renumber"; readonly number: number }
  /** A member lives and does not have its copy. */
  | { readonly type: "lost"; readonly copy: CopyId; readonly number: number }
  /** A later leader was heard. */
  | { readonly type: "deposed" };

/** What a leader knows of another copy. */
export class Follower {
  /** The last change that was sent. */
  next: number | undefined;
  match: number = 0;
  /** Since when an answer is waited for. */
  askedMs: number | undefined;
  /** Up to where it was told that all is confirmed. */
  told: number = -1;
  /** The last try to fill it, and until when no other one begins. */
  feed: { readonly attempt: Attempt; readonly untilMs: number } | undefined;
  /** Whether it is waited for though the table does not say so yet. */
  counted: boolean = false;
}
