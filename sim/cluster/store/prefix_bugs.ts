import { bug, type ClusterBug } from "../../planted/cluster.ts";

const CALLS = "cluster/store/caller/prefix_calls.ts";
const SURVEY = "cluster/store/core/prefixes/survey.ts";

/** The bugs of surveys and of unlogged attempts. */
export const prefixBugs: readonly ClusterBug[] = [
  {
    ...bug("retry-unlogged", "The retry of a `clear` without matches leaves no record.", [
      "cluster/store/core/leader/executor.ts",
      "return isFirstAttempt && ",
      "return ",
    ]),
    trips: "delayed first attempt",
  },
  {
    ...bug(
      "unlogged-result-ends-retry",
      "An unlogged result ends a call whose retry is in flight.",
      ["cluster/store/caller/store_caller.ts", "isDone && result.isUnlogged", "false"],
    ),
    trips: "delayed retry",
  },
  bug(
    "survey-admits-aborted-write",
    "A `clear` skips a partition with a write that was given up.",
    [CALLS, "!requests.hasStrayWrites(partition)", "true"],
  ),
  bug("clear-overtakes-write", "A `clear` surveys a partition with an earlier write in flight.", [
    CALLS,
    "!earlier.has(partition)",
    "true",
  ]),
  bug("list-overtakes-write", "A `list` does not wait for its member's writes.", [
    CALLS,
    'order.pending(prefix, "writes")',
    "new Map()",
  ]),
  bug("empty-clear-unseen", "A local read returns a key that a `clear` found deleted.", [
    CALLS,
    "requests.ownWrites.addEmptyClear(partition, prefix)",
    "void partition",
  ]),
  bug("survey-ignores-tail", "Uncommitted keys are no matches for a `clear`.", [
    SURVEY,
    "replica.hasDirtyKeys(prefix)",
    "false",
  ]),
  bug("survey-ignores-claims", "Claims are no matches for a `clear`.", [
    SURVEY,
    "claims !== undefined",
    "false",
  ]),
  bug("survey-ignores-expiry", "A survey returns expired entries.", [
    SURVEY,
    "table.expiry.get(slot) <= expiryMs",
    "false",
  ]),
  bug("survey-drops-cursor", "A survey takes a first page for the last.", [
    SURVEY,
    "cursor = page.cursor;",
    "cursor = END_CURSOR;",
  ]),
  bug("survey-skips-unled", "A partition that its member cannot serve counts as empty.", [
    SURVEY,
    "found === undefined ? 0",
    "found === undefined ? END_CURSOR",
  ]),
  {
    ...bug("prefix-table-misses-write", "The table of prefixes does not learn of a new key.", [
      "cluster/store/core/prefixes/prefix_index.ts",
      "this.#column?.added(place);",
      "",
    ]),
    trips: "indexed partition",
  },
  {
    ...bug(
      "prefix-table-forgets-sibling",
      "One deletion removes a prefix that other keys still have.",
      [
        "cluster/store/core/prefixes/prefix_table.ts",
        "this.#nextRowOf(column, row) > row",
        "true",
      ],
    ),
    trips: "indexed partition",
  },
  {
    ...bug("replica-stays-quiet", "A local `list` skips a replica that has an uncommitted key.", [
      "cluster/store/core/replica/replica.ts",
      "this.#usage.isQuiet[this.#partition] = false;",
      "",
    ]),
    trips: "indexed partition",
  },
  bug("survey-before-ready", "A new leader surveys without the keys in its log's tail.", [
    "cluster/store/server/router.ts",
    "isCurrent && core.isReady",
    "isCurrent",
  ]),
];
