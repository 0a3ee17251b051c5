// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SILENT } from "../../kit/logger.ts";
import { FAULTS, misbehaving } from "../../tests/support/user_code.ts";
import { ring, xxh64 } from "../../shard/mod.ts";
import { VirtualTime } from "../../raft/node/_harness_nodes.ts";
import { memoryNetwork } from "../../transport/memory/memory.ts";
import { Node } from "../node.ts";

const [A, B] = ["10.0.0.1:80", "10.0.0.2:80"];
const none = () => Promise.resolve([]);
const resolver = { resolve4: none, resolve6: none, resolveSrv: none };

/** Each place, with the options that put the user's code there. `wrap` makes the method misbehave. */
const PLACES = [
  ["discovery", "discover", (wrap) => ({ discovery: wrap({ source: "own", discover() {} }) })],
  ["resolver", "resolve4", (wrap) => ({ resolver: wrap(resolver) })],
  ["logger", "info", (wrap) => ({ logger: wrap({ ...SILENT }) })],
  ["logger", "warn", (wrap) => ({ logger: wrap({ ...SILENT }) })],
  [
    "hash",
    "hash",
    (wrap) => ({ sharder: ring({ hash: wrap({ name: "own", hash: xxh64.hash }) }) }),
  ],
  ["transport", "send", (wrap, transport) => ({ transport: wrap(transport) })],
  ["transport", "dial", (wrap, transport) => ({ transport: wrap(transport) })],
  ["transport", "close", (wrap, transport) => ({ transport: wrap(transport) })],
  ["node", "observer", () => ({})],
];

describe("Node with users' code that misbehaves", () => {
  for (const [name, misbehave] of Object.entries(FAULTS)) {
    for (const [part, method, optionsOf] of PLACES) {
      it(`is joined, and stops, although ${part}.${method}() ${name}`, async () => {
        const [clock, network] = [new VirtualTime(), memoryNetwork()];
        const shared = { clusterName: "test", clock, logger: SILENT };
        const fault = { isOn: false, calls: 0 };
        const wrap = (target) => misbehaving(target, method, misbehave, fault);
        const transport = network.transport(A);
        const a = new Node({
          ...shared,
          name: "a",
          advertiseAddr: A,
          transport,
          resolver,
          ...optionsOf(wrap, transport),
        });
        const b = new Node({
          ...shared,
          name: "b",
          advertiseAddr: B,
          transport: network.transport(B),
        });
        fault.isOn = true;
        if (part === "node") {
          const { observer } = wrap({ observer() {} });
          a.observe(observer);
          a.addEventListener("peers", observer);
        }
        if (method !== "dial") await clock.value(b.start([]));
        await clock.settled(a.start([B, "peers.test:80"]));
        if (method === "dial") await clock.value(b.start([A]));
        await clock.until("each knows the other", () => a.peers.length + b.peers.length === 4);
        await clock.settled(a.changeState("participant"));
        await clock.pass(2_000);
        await clock.value(a.stop());
        await clock.value(b.stop());
        assertEquals(a.health.phase, "stopped");
        assert(fault.calls > 0);
      });
    }
  }
});
