// An engine whose port also carries the messages of other code.
import { parentPort } from "node:worker_threads";
import { runEngine } from "../../../engine.ts";

runEngine();
for (const message of [{ "watch:import": ["a.js"] }, "text", null, [1], { batch: 1 }]) {
  parentPort!.postMessage(message);
}
