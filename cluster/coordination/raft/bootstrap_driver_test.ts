// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { VirtualClock } from "../../../tests/support/virtual_clock.ts";
import { BootstrapDriver } from "./bootstrap_driver.ts";

/** The seed "b", which has a quorum with the only voter "a". */
function following(disk) {
  const clock = new VirtualClock(0), processEnd = Promise.withResolvers();
  const cluster = { id: "7f.1", voters: [["a~1", "a:1"]], position: [0, 1, 1], hasLeader: true };
  const hello = (name) => ({
    ...{ name, incarnation: 1, processId: name, addr: `${name}:1`, clusterName: "c" },
    ...{ minClusterSize: 1, seeds: [], probers: [], disk, cluster },
  });
  let probes = 0, isSilent = false;
  const request = () => {
    probes++;
    return isSilent ? new Promise(() => {}) : Promise.resolve({ type: "hello", hello: hello("a") });
  };
  const stream = { read: () => processEnd.promise, abort() {} };
  const driver = new BootstrapDriver({
    ...{ clock, addr: "b:1", seeds: ["b:1"], clusterName: "c", rpc: { request } },
    timing: { soleSeedMs: 0 },
    ...{ own: () => hello("b"), hasQuorum: () => true, observeHello() {}, hint() {} },
    members: () => [..."ab"].map((name) => ({ ...hello(name), id: `${name}~1`, session: {} })),
    watching: { serve() {}, dial: () => Promise.resolve(stream) },
    quorumExpiresMs: () => clock.now() + 60_000,
  });
  const probesWithin = async (ms) => {
    probes = 0;
    await clock.advance(ms);
    return probes;
  };
  driver.start();
  return { driver, probesWithin, endVoter: () => (isSilent = true, processEnd.resolve()) };
}

describe("a seed with a quorum", () => {
  for (const disk of [true, false]) {
    it(`probes ${disk ? "a voter once its process ends, with" : "no voter without"} persistence`, async () => {
      const { driver, probesWithin, endVoter } = following(disk);
      assertEquals(await probesWithin(3_000), 0);
      endVoter();
      assertEquals([await probesWithin(499), driver.probes.hasSlowProbe], [Number(disk), false]);
      await probesWithin(501);
      assertEquals(driver.probes.hasSlowProbe, disk);
      driver.stop();
    });
  }
});
