// @ts-nocheck: test code
import { assertEquals, assertNotEquals } from "@std/assert";
import { describe, it } from "node:test";
import { newJob, TestPartition } from "./_harness.ts";
import { checksumOf } from "./copy_checksum.ts";

const { body } = newJob();

describe("copied jobs", () => {
  it("are listed once each, in bounded pages", () => {
    const partition = new TestPartition();
    const ids = Array.from({ length: 300 }, (_, i) => `job-${i}`);
    const fields = { timestamp: 1 };
    partition.run(
      "copyJobs",
      0,
      ids.map((id) => ({ id, body, fields, state: "waiting", score: 0 })),
    );
    const first = partition.run("copied", "waiting", null);
    const second = partition.run("copied", "waiting", first.cursor);
    assertEquals([first.jobs.length, second.cursor], [256, null]);
    assertEquals([...first.jobs, ...second.jobs].map(({ id }) => id), ids);
  });

  it("have a checksum that covers the priority, which is 0 if absent", () => {
    const checksumWith = (priority) =>
      checksumOf({ body, fields: { timestamp: 1, priority }, score: 9 });
    assertNotEquals(checksumWith(1), checksumWith(2));
    assertEquals(checksumWith(undefined), checksumWith(0));
  });
});
