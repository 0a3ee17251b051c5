// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SimProcess } from "../../memory/process.ts";
import { VirtualTime } from "../../memory/virtual_time.ts";
import { EtcdModel } from "../../../../sim/cluster/etcd_model.ts";
import { WatchMirror } from "./mirror.ts";

/** The values of the pulse that a mirror shows, and its keys in the end, when its watch is cut after the first. */
async function shown(happen: (model: EtcdModel, write: (value: number) => void) => void) {
  const time = new VirtualTime();
  const model = new EtcdModel(time, () => 0);
  const process = new SimProcess(time);
  const values = new Set<number>();
  const write = (value: number) =>
    model.write(["/pulse", `/${value}`].map((key) => [key, Uint8Array.of(value)]));
  const mirror = new WatchMirror({
    etcd: model.client("a", process),
    clock: process.clock,
    prefix: "/",
    heartbeatKey: "/pulse",
    quietMs: 1_000,
    onUpdate: () => values.add(mirror.entries.get("/pulse")![0]!),
    failed: () => {},
  });
  write(1);
  const running = mirror.run();
  await time.advance(100);
  happen(model, write);
  await time.advance(3_000);
  mirror.close();
  await running;
  return [[...values], [...mirror.entries.keys()].slice(1).join("")];
}

describe("Mirror", () => {
  for (const [how, silently] of [["broke", false], ["fell silent", true]] as const) {
    it(`misses nothing after a watch that ${how}`, async () => {
      const seen = await shown((model, write) => {
        model.dropWatches(silently);
        model.untilMs.away = 1_500;
        [2, 3].forEach(write);
      });
      assertEquals(seen, [[1, 2, 3], "/1/2/3"]);
    });
  }

  it("reloads when the missed events were compacted", async () => {
    const seen = await shown((model, write) => {
      model.dropWatches(false);
      [2, 3].forEach(write);
      model.compact();
    });
    assertEquals(seen, [[1, 3], "/1/2/3"]);
  });

  it("does not resume in another history that has passed its revision", async () => {
    const seen = await shown((model, write) => {
      model.restore(0);
      [2, 3].forEach(write);
    });
    assertEquals(seen, [[1, 3], "/2/3"]);
  });
});
