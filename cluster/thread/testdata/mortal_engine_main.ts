import { BroadcastChannel } from "node:worker_threads";
import { runEngine } from "../../../engine.ts";

runEngine();
new BroadcastChannel("engine").onmessage = () =>
  setTimeout(() => {
    throw new Error("a bug");
  });
