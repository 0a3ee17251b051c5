// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Streams } from "../../../kit/pure/prng.ts";
import { clusterOf, MIB, range } from "../../store/_harness.ts";
import { operation, OPERATIONS, OrderStamp } from "../../store/core/operation.ts";
import { runtimeOf } from "../../store/wal/_harness.ts";
import { Reader, Writer } from "../../../transport/rpc/encoding.ts";
import { OperationRelay } from "./operation_relay.ts";
import { ANY_REPLICA, EXECUTE } from "./protocol.ts";

/** A stream whose client reads nothing until `unwrittenBytes` is reset. */
async function setUp(names) {
  const { world, members: [member] } = await clusterOf(names, { partitions: 1 });
  await member.store("s").set("k", "x".repeat(MIB / 4));
  const connection = { unwrittenBytes: 0 }, results = [];
  const relay = new OperationRelay(runtimeOf(member), connection, runtimeOf(member).services);
  const reply = {
    reject: () => results.push("rejected"),
    resolve(result) {
      connection.unwrittenBytes += result.text?.length ?? 0;
      results.push(result.reason ?? result.type);
    },
  };
  const send = (operation, partition = 0) => relay.handle({ partition, operation }, reply);
  return { world, member, connection, results, send };
}

describe("a member's relay of operations", () => {
  it("reads only as fast as the client takes the results, and bounds the reads that wait", async () => {
    const { world, connection, results, send } = await setUp("a");
    for (const _ of range(4 + 16_384 + 1)) send(operation("get", "s\0k", null, ANY_REPLICA));
    await world.advance(10);
    assertEquals(results.splice(0), ["value", "value", "value", "value", "busy"]);
    connection.unwrittenBytes = MIB / 2;
    await world.advance(10);
    assertEquals(results, ["value", "value"]);
  });

  it("survives any operation that decodes", async () => {
    const { world, member, connection, results, send } = await setUp("ab");
    const seed = 1, random = new Streams(seed).named("operations");
    const pick = (...items) => items[Math.floor(random() * items.length)];
    const number = () => pick(0, 0, 0, 1, 2, 3, -1, 0.5, 2 ** 32, 1e308, NaN);
    const count = () => pick(0, 1, 2, 2 ** 52, Math.floor(random() * 1_000));
    const { epoch } = runtimeOf(member).state.partitions[0].leader;
    const reader = new Reader();
    const writer = new Writer((bytes) =>
      reader.push(bytes, () => {
        const { operation, partition } = EXECUTE.request.read(reader);
        send(operation, partition);
      })
    );
    for (const i of range(2_000)) {
      const key = pick("t\0", `t\0${i >> 4}`, `t\0${i >> 4}`, "\0", "t\0\ud800");
      const sent = operation(
        pick(...OPERATIONS),
        key,
        pick(null, "1", '"a"', "{", "\0\uffff"),
        number(),
        number(),
        pick(true, false),
      );
      sent.request = pick(undefined, [`c${i >> 2}`, count(), count()], [`["${i}"]`, 1, 1]);
      sent.stamp = pick(undefined, new OrderStamp(`c${i >> 2}`, epoch, count(), count(), count()));
      writer.begin();
      EXECUTE.request.write(writer, { partition: pick(0, 0, 0, 1), operation: sent });
      writer.end();
      writer.flush();
      connection.unwrittenBytes = 0;
      if (i % 50 === 0) await world.advance(100);
    }
    await world.advance(120_000);
    assertEquals(
      [results.length, member.health.status],
      [2_000, "healthy"],
      `seed ${seed}: ${JSON.stringify(member.health)}`,
    );
  });
});
