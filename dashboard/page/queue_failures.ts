import type { Inventory } from "../core/inventory.ts";
import { relative } from "../core/inventory_words.ts";
import { key, type Markup, markup } from "./markup.ts";

/** The latest failure of each queue. */
export function queueFailures({ queues }: Inventory, nowMs: number): Markup {
  const failures = queues.map(({ name, lastFailure }) =>
    lastFailure &&
    markup`<details${key(name)}><summary><b>${name}</b> last failed ${
      relative(lastFailure.atMs, nowMs)
    }:
<bdi class="bad">${lastFailure.trace.split("\n", 2).join(" ").slice(0, 200)}</bdi></summary>
<pre>${lastFailure.trace}</pre></details>`
  );
  return markup`${failures}`;
}
