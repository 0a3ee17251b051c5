// @ts-nocheck: test code
/** A core among scripted peers that announce generations. */
import { generationTag } from "../members/generation.ts";
import type { Alive, PacketMessage } from "../messages.ts";
import { alive, type Sent, Solo, type SoloOptions } from "./_harness_solo.ts";

/** The address of the peer with a name of one letter. */
export const addressOf = (name: string): string => `10.0.1.${name.charCodeAt(0)}:8080`;

/** An alive message, by default at generation 5. */
export const aliveOf = (name: string, fields: Partial<Alive> = {}): Alive =>
  alive(name, addressOf(name), { meta: generationTag(5), ...fields });

/** Node `m` among the named peers, with empty queues. It sends no probe or push/pull for long. */
export function ringNode(names: string, options: SoloOptions = {}): Solo {
  const node = new Solo({
    name: "m",
    address: addressOf("m"),
    announceGeneration: true,
    probeIntervalMs: 1e9,
    pushPullIntervalMs: 1e9,
    ...options,
  });
  node.answering = true;
  node.receive(...[...names].map((name) => aliveOf(name)));
  node.run(2000);
  node.answering = false;
  return node;
}

/** The names to which the selected messages were sent, in order, as one string. */
export function receivers(
  sent: readonly Sent[],
  wanted: (message: PacketMessage) => boolean,
): string {
  return sent.filter(({ message }) => wanted(message))
    .map(({ to }) => String.fromCharCode(Number(/(\d+):/.exec(to)[1]))).join("");
}
