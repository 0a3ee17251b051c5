// @ts-nocheck: test code
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { outdatedFiles, TEST_INDEX } from "./test_index.ts";

const MARKER = "// @ts-nocheck: test code\n";
const outdated = (files) => Object.fromEntries(outdatedFiles(new Map(Object.entries(files))));

describe("the test index", () => {
  it("exempts tests and their harnesses from type checking, but nothing that a source imports", () => {
    const { [TEST_INDEX]: _, ...changed } = outdated({
      "a/source.ts": `${MARKER}import "./_harness_shared.ts";\n// import "./_harness.ts";`,
      "a/_harness_shared.ts": 'export * from "../b/_harness.ts";',
      "b/_harness.ts": `${MARKER}b`,
      "a/_harness.ts": "a",
      "a/new_test.ts": 'import "./_harness.ts";',
      "a/old_test.ts": `${MARKER}old`,
    });
    assertEquals(changed, {
      "a/source.ts": 'import "./_harness_shared.ts";\n// import "./_harness.ts";',
      "b/_harness.ts": "b",
      "a/_harness.ts": `${MARKER}a`,
      "a/new_test.ts": `${MARKER}import "./_harness.ts";`,
    });
  });

  it("imports quick tests, and only names slow ones", () => {
    const index = outdated({ "a/b_test.ts": "", "examples/c_test.ts": "" })[TEST_INDEX];
    assertStringIncludes(index, 'import "../a/b_test.ts";');
    assertStringIncludes(index, ' "examples/c_test.ts",');
    assert(!index.includes("../examples"));
  });

  it("changes nothing a second time", () => {
    assertEquals(outdated(outdated({ "a/b_test.ts": "b" })), {});
  });
});
