import type { Change, RequestId } from "./change.ts";

/** What is asked of the leader of a partition. */
export type Operation =
  /** The value of a key. */
  | { readonly type: "get"; readonly key: string }
  /** The same, to write on condition that nothing came between. A repeated request hears what became of it. */
  | { readonly type: "look"; readonly key: string; readonly by: RequestId }
  | {
    readonly type: "write";
    readonly sets: Change["sets"];
    readonly by: RequestId;
    /** Only if this change is still the last one of the first key. */
    readonly on: number | undefined;
    /** Whether to answer before all have it. */
    readonly hurry: boolean;
  };

/** What the leader answers. */
export type Result =
  /** The value, and the change that made it; 0: there is none. Of a write: something had come between. */
  | { readonly type: "value"; readonly text: string | null; readonly position: number }
  /** It is confirmed: the first key was set to this, by an earlier try. */
  | { readonly type: "done"; readonly text: string | null }
  /** It is confirmed as it was asked for. */
  | { readonly type: "written" }
  /** The leader's disk takes no writes. */
  | { readonly type: "diskFailed" }
  /** Another member leads by now, or will. `heard`: the request may be carried out all the same. */
  | { readonly type: "elsewhere"; readonly heard?: true }
  /** Too much waits to be confirmed. */
  | { readonly type: "overloaded" };
