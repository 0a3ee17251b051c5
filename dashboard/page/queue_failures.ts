import type { Inventory } from "../core/inventory.ts";
import { relative } from "../core/inventory_words.ts";
import { type Markup, markup } from "./markup.ts";

/** The latest failure of each queue, and the command that lists the others. */
export function queueFailures({ queues }: Inventory, nowMs: number): Markup {
  const failures = queues.map(({ name, lastFailure }) =>
    lastFailure &&
    markup`<details><summary><b>${name}</b> last failed ${relative(lastFailure.atMs, nowMs)}:
<bdi class="bad">${lastFailure.trace.split("\n", 2).join(" ").slice(0, 200)}</bdi></summary>
<pre>${lastFailure.trace}</pre></details>`
  );
  const hasFailed = queues.some(({ failed }) => failed > 0);
  return markup`${failures}${
    hasFailed &&
    markup`<p><small>With the secret, <code>ck-cluster queues failed QUEUE</code> lists failed tasks with their messages.</small></p>`
  }`;
}
