// @ts-nocheck: test code
import { it } from "node:test";
import { assert } from "@std/assert";
import { keptLog, RecordingTransport } from "./_harness.ts";
import { Node } from "../node.ts";
import { settle, VirtualClock } from "../../tests/support/virtual_clock.ts";

it("a node logs a failing listener, observer and discovery, and keeps running", async () => {
  const throws = () => {
    throw new Error("a bug");
  };
  for (const fail of [throws, () => Promise.reject(new Error("a bug"))]) {
    const logger = keptLog();
    await using node = new Node({
      name: "a",
      advertiseAddr: "127.0.0.1:1",
      clusterName: "test",
      transport: new RecordingTransport(),
      clock: new VirtualClock(),
      discovery: { source: "own", discover: fail },
      logger,
    });
    node.addEventListener("peers", fail);
    node.observe(fail);
    await node.start([]);
    await node.changeState("participant");
    await settle();
    const log = JSON.stringify([logger.lines, logger.fields]);
    for (const text of ["a listener of 'peers' failed", "an observer failed", "own: a bug"]) {
      assert(log.includes(text), `${text} is not in ${log}`);
    }
  }
});

it("a node starts, and searches again, although its discovery never answers", async () => {
  const [clock, signals] = [new VirtualClock(), []];
  const discover = ({ signal }) => new Promise(() => signals.push(signal));
  await using node = new Node({
    name: "a",
    advertiseAddr: "127.0.0.1:1",
    clusterName: "test",
    transport: new RecordingTransport(),
    clock,
    discovery: { source: "own", discover },
    logger: keptLog(),
  });
  const started = node.start([]);
  for (let seconds = 0; seconds < 30; seconds++) await settle().then(() => clock.run(1_000));
  await started;
  assert(signals.length > 1 && signals[0].aborted);
  assert(node.health.discovery.failures[0].includes("No answer within 10000 ms"));
});

it("a node stops cleanly when a discovery's abort listener throws", async () => {
  let aborted = false;
  const node = new Node({
    name: "a",
    advertiseAddr: "127.0.0.1:1",
    clusterName: "test",
    transport: new RecordingTransport(),
    clock: new VirtualClock(),
    logger: keptLog(),
    discovery: {
      source: "own",
      discover(options) {
        options?.signal?.addEventListener("abort", () => {
          aborted = true;
          throw new Error("a bug");
        });
        return new Promise(() => {});
      },
    },
  });
  const starting = node.start([]).catch(() => {});
  await settle();
  await node.stop();
  await starting;
  await settle();
  assert(aborted);
});
