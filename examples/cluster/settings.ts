// Feature flags and a shared counter with `setting()`: any member writes, and every member reads its local copy.
// Starts three members in one process, and exits: deno run -A examples/cluster/settings.ts
// deno-lint-ignore-file purity/quiet -- a program, which prints its results
import { Cluster } from "@ck/cluster";

interface Flags {
  readonly newCheckout: boolean;
}

const listen = "127.0.0.1:0";
await using a = await Cluster.join({ name: "a", listen, seeds: [] });
await using b = await Cluster.join({ name: "b", listen, seeds: [a.self.addr] });
await using c = await Cluster.join({ name: "c", listen, seeds: [a.self.addr] });

// watch() yields the current value, then the latest after each change.
await b.setting<Flags>("flags").set({ newCheckout: true });
for await (const flags of c.setting<Flags>("flags").watch()) {
  if (flags?.newCheckout) break;
}
console.log("c enabled the new checkout");

// update() retries after a conflict, so concurrent increments are not lost.
const counts = await Promise.all(
  [a, b, c].map((member) => member.setting<number>("starts").update((count = 0) => count + 1)),
);
console.log(`starts: ${counts.sort().join(", ")}`);

await a.setting("flags").set(undefined); // deletes it
console.log(`settings left: ${a.settings.join(", ")}`);
