/**
 * Messaging between members.
 *
 * @module
 */
export { channel } from "./channel/channel.ts";
export type { Channel, SubscribeOptions, Subscription } from "./channel/types.ts";
