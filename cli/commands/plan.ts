import { describeHeld } from "../../dashboard/core/reading.ts";
import { counted } from "../../dashboard/core/words.ts";
import type { Planned } from "../../dashboard/status.ts";
import { compareNumbered } from "../../kit/pure/names.ts";
import { listed } from "../../kit/pure/words.ts";
import type { Outcome } from "../failure.ts";
import type { Invocation } from "../invocation.ts";
import { Remote } from "../remote.ts";
import { print, printable, printJson, table } from "../terminal.ts";

/** `plan`: the member's own planner answers. */
export async function plan(invocation: Invocation): Promise<Outcome> {
  const remote = new Remote(invocation);
  const query = new URLSearchParams(
    ["drain", "add"].flatMap((option) => invocation.all(option).map((name) => [option, name])),
  );
  await remote.clusterStatus();
  const { moves, dropped, held } = await remote.read(`/plan?${query}`) as unknown as Planned;
  if (invocation.has("json")) printJson({ moves, dropped, held });
  else {
    print([
      ...linesOf({ moves, dropped }),
      ...describeHeld(held).map((line) => printable(line)),
    ]);
  }
  return "done";
}

/** One row per source and target. */
function linesOf({ moves, dropped }: Planned): readonly string[] {
  const all = [...moves, ...dropped.map((copy) => ({ ...copy, to: "(dropped)" }))];
  if (all.length === 0) return ["Nothing would move."];
  const rows = [...Map.groupBy(all, ({ from, to }) => `${from}\n${to}`)]
    .sort(([a], [b]) => compareNumbered(a, b)).map(([, same]) => {
      const ids = same.map(({ partition }) => partition).sort((a, b) => a - b).map(String);
      return [same[0]!.from ?? "(new replica)", same[0]!.to, same.length, listed(ids, ", ")];
    });
  const fewer = dropped.length === 0 ? "" : `, and ${dropped.length} would be dropped`;
  return [
    `${counted(moves.length, "replica")} would move${fewer}.`,
    "",
    ...table(["FROM", "TO", "REPLICAS", "PARTITIONS"], rows),
  ];
}
