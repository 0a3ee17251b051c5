// An engine in which a timer throws on request.
import { BroadcastChannel } from "node:worker_threads";
import { runEngine } from "../../../engine.ts";
import { MemberRuntime } from "../../member_runtime.ts";

const { start } = MemberRuntime.prototype;
MemberRuntime.prototype.start = function (signal) {
  new BroadcastChannel("engine").onmessage = () =>
    this.clock.setTimer(0, () => {
      throw new TypeError("a bug");
    });
  return start.call(this, signal);
};
runEngine();
