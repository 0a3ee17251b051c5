// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { cgroupLimitBytes } from "./cgroup.ts";

const V1 = "memory.limit_in_bytes";
const SOFT = {
  "memory.high": 5,
  "memory.low": 4,
  "memory.min": 3,
  "memory/memory.soft_limit_in_bytes": 5,
};

describe("the limit of a cgroup", () => {
  for (
    const [name, groups, files, expected, reportedBytes = 0] of [
      [
        "is a parent's, if that is tighter",
        "0::/a/b",
        { "a/memory.max": 5, "a/b/memory.max": 9 },
        5,
      ],
      [
        "is its own, if that is tighter",
        "0::/a/b:c",
        { "a/memory.max": 9, "a/b:c/memory.max": 5 },
        5,
      ],
      ["is no soft limit of v2", "0::/", { "memory.max": 9, ...SOFT }, 9, 5],
      ["is infinite with only soft limits", "0::/", { "memory.max": "max", ...SOFT }, Infinity, 5],
      ["is no reservation of v1", "4:memory:/", { [`memory/${V1}`]: 9, ...SOFT }, 9, 5],
      ["is the runtime's if the groups are unreadable", "", {}, 5, 5],
      ["is the runtime's if the groups are mounted elsewhere", "4:memory:/a\n0::/a", {}, 5, 5],
      ["follows the memory controller in v1", "5:cpu:/x\n4:memory:/a/b\n0::/", {
        [`memory/a/${V1}`]: 5,
        [`memory/x/${V1}`]: 1,
      }, 5],
      ["is at the mount in a v1 container", "4:memory:/docker/f00", { [`memory/${V1}`]: 5 }, 5],
      ["includes hidden ancestors in v1", "4:memory:/", {
        "memory/memory.stat": "rss 1\nhierarchical_memory_limit 5",
      }, 5],
      ["is not that of another namespace", "0::/../a", { "memory.max": 5 }, Infinity],
      ["is infinite without cgroups", "", {}, Infinity],
    ]
  ) {
    it(name, () => {
      const read = (path) =>
        `${
          path === "/proc/self/cgroup" ? groups : files[path.replace("/sys/fs/cgroup/", "")] ?? ""
        }\n`;
      assertEquals(cgroupLimitBytes(read, reportedBytes), expected);
    });
  }
});
