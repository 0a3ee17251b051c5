import type { Remote } from "../types.ts";

/** The objects of one kind, whose methods are those of `T`. */
export interface ClientObjects<T> {
  /** A proxy for the object of a key. Sends and activates nothing. */
  get(key: string): Omit<Remote<T>, "fetch">;
}
