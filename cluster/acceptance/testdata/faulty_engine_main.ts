// An engine in which a timer throws on request.
import { BroadcastChannel } from "node:worker_threads";
import { runEngine } from "../../../engine.ts";
import { RuntimeDriver } from "../../member/runtime_driver.ts";

const { start } = RuntimeDriver.prototype;
RuntimeDriver.prototype.start = function (signal) {
  new BroadcastChannel("engine").onmessage = () =>
    this.runtime.clock.setTimer(0, () => {
      throw new TypeError("a bug");
    });
  return start.call(this, signal);
};
runEngine();
