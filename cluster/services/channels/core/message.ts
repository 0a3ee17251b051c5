import type { RequestOrder } from "../../../../kit/pure/request_order.ts";
import { OVERHEAD_BYTES } from "./limits.ts";

/** A published message, with its value encoded. */
export interface Message {
  readonly channel: string;
  readonly text: string;
  /** These name the member that sent it, and its place among that member's messages. */
  origin?: number;
  sequence?: number;
  /** The order of the client's request that published it. */
  order?: RequestOrder | undefined;
  /** The sender of that order, which takes its place once the message has been admitted. */
  client?: string;
}

/** How many subscriptions a member has to each of some channels. */
export type Counts = readonly (readonly [channel: string, count: number])[];

export const sizeOf = (text: string): number => text.length + OVERHEAD_BYTES;
