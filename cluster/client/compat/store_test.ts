// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clientStore } from "./store.ts";

/** Three partitions of two pages each. The key of a page is its position. */
function storeOn(survey) {
  const pageOf = ({ partition, cursor }) => ({
    entries: [[`${partition}/${cursor}`, "1"]],
    deleted: 1,
    ...cursor === 0 && { cursor: 7 },
  });
  return clientStore({
    context: { cache: { view: { partitions: [0, 1, 2].map((id) => ({ id })) } } },
    requestUnordered: (sent) => ({
      value: JSON.stringify(sent.wantsSurvey && survey || pageOf(sent)),
    }),
  }, "s");
}

const keysOf = async (store) => (await Array.fromAsync(store.list(), ([key]) => key)).sort();

describe("a client's list() and clear()", () => {
  it("ask only the partitions that a survey has left", async () => {
    const remaining = [{ partition: 2, cursor: 7 }];
    const store = storeOn({ entries: [["found", "1"]], deleted: 0, remaining });
    assertEquals([await keysOf(store), await store.clear()], [["2/7", "found"], 1]);
  });

  it("ask every partition once if the member ignores the wish for a survey", async () => {
    const store = storeOn(undefined);
    assertEquals(await keysOf(store), ["0/0", "0/7", "1/0", "1/7", "2/0", "2/7"]);
    assertEquals(await store.clear(), 6);
  });
});
