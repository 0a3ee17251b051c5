import { type Link, linkTo } from "../../../cluster/services/bullmq/api/link.ts";
import { Pacer } from "../../../kit/scheduling/pacer.ts";
import type { SimClient } from "../clients/client.ts";

/** The adapter's own link would use real time until the client has connected. */
export function linkThrough({ name, sim, defer, connected }: SimClient): Link {
  const { clock } = sim, link = connected.then(linkTo);
  let names = 0;
  return {
    clock,
    defer,
    wallMs: () => sim.wallMs(),
    pacer: new Pacer({ clock, defer }),
    host: name,
    waiting: (promise) => promise,
    uniqueName: () => `${name} ${++names}`,
    send: async (placement, request) => await (await link)().send(placement, request),
  };
}
