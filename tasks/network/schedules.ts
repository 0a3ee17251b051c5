/** The named schedules, and the generator of random ones. @module */
import { seeded } from "../../kit/pure/_harness_seeded.ts";

const MOUNTED = "--members node+,bun+,deno+";
const SLOW_JOIN = "--delay 40 --rate 10 tcp a b 20; fill a 4000 16000 64";

/** Schedules whose limits are the promised recovery times, so they need an otherwise idle machine. */
export const NAMED: Readonly<Record<string, string>> = {
  "silent": "forget *; settle 10 20",
  "silent-leader": "forget L; settle 10 20",
  "silent-thread": "--thread forget *; settle 10 20",
  "faults-thread":
    "--thread --dir stop L; wait 6; cont L; settle 15 40; cut L; wait 8; heal; term F; start; settle 15 40",
  "silent-mounted": `${MOUNTED} forget *; settle 10 20`,
  "silent-tls": "--tls forget *; settle 10 20",
  "silent-idle": "quiet 15; forget * 10; settle 10 15",
  "silent-raft": "--kind raft forget *; settle 10",
  "silent-node": "--kind node --preset lan forget *; add node; settle 30; wait 15; settle 1",
  "silent-etcd": "--coordination etcd forget y; wait 2; settle 8 20; forget *; settle 10 30",
  "silent-postgres": "--coordination postgres forget y; settle 10 20; forget *; settle 10 30",
  "silent-persist": "--coordination postgres --persist forget y; settle 10 20",
  // The hand-off changes the topology, which the client's watch must deliver.
  "silent-client": "--client node forget z; settle 10; forget z; term F; settle 10",
  "silent-client-mounted":
    `${MOUNTED} --client bun forget z; settle 10; forget z; term F; settle 10`,
  "heal": "cut * *; wait 30; heal; settle 5 10",
  "heal-etcd": "--coordination etcd cut y; wait 30; heal; settle 5 20",
  "heal-persist": "--coordination postgres --persist cut y; wait 30; heal; settle 5 20",
  "heal-failover": "cut F; wait 30; heal; wait 3; kill L; settle 10",
  "heal-evicted": "cut F; wait 75; heal; settle 20",
  "heal-node":
    "--kind node --preset lan --members node,bun+,deno+,node+,bun cut ab; wait 50; heal; settle 80",
  "reboot-mounted": "--members node+,node+,node+ --dir off F; wait 25; start; settle 10 20",
  "reboot-raft": "--kind raft off F; wait 8; start; settle 10",
  "stale-state": "block L F; avoid F 10 unready; heal; settle 30",
  "mtu": "--dir large 4000; mtu F 1400; avoid F 20 named; fill L 200 4000; heal; settle 60",
  "mtu-controller":
    "--dir large 4000; mtu L 1400; avoid L 25 named; fill F 200 4000; heal; settle 60",
  "slow-join": `${SLOW_JOIN}; add node; settle 30; transferred 0.5`,
  "slow-join-mounted": `${MOUNTED} ${SLOW_JOIN}; add node+; settle 30; transferred 0.5`,
  "slow-catch-up": "--dir --delay 40 --rate 5 kill F; fill L 2000 16000 128; start; settle 15",
  // The first restart needs the log, and the second a snapshot.
  "slow-catch-up-raft":
    "--kind raft --delay 40 --rate 5 kill F; fill L 2000 16000 128; start; settle 12; " +
    "kill F; fill L 3000 16000 128; wait 2; start; settle 20",
  "leader-faults": "--members node,bun+,deno,node+,bun stop L; wait 6; cont L; settle; " +
    "off L; wait 4; move L; start; settle; drop * L; wait 8; heal; settle",
  "restart-undialable": "kill F; nodial * F; wait 3; start; wait 12; heal; settle 15",
  "restart-majority": `${MOUNTED} kill FG; wait 1; start; settle 25`,
  "pauses": "--members node,bun,deno,node,bun --dir " +
    "stop ab; wait 4; kill c; stop de; cont ab; start; wait 6; cont de; settle",
  "control": "--stale-reads cut F; wait 10; heal; settle",
};

/** CI's schedules. The limits allow for a busy machine, but not for a minute's keepalive. */
export const SAMPLE: Readonly<Record<string, string>> = {
  "sample": "--members node,bun+,deno --rate 8 forget *; settle 40 60",
  "sample-control":
    "--kind raft --members bun,bun,bun --stale-reads cut F; wait 5; heal; settle 60",
};

/** Two rounds of faults on a random setup. At most one member is down at a time, so no data may be lost. */
export function randomSchedule(seed: number): string {
  const random = seeded(seed);
  const pick = <T>(...choices: T[]): T => choices[Math.floor(random() * choices.length)]!;
  const kind = pick("raft", "node", ...Array<string>(6).fill("cluster"));
  const members = Array.from(
    { length: pick(3, 3, 3, 3, 5) },
    () => pick("node", "bun", "deno") + pick("", "+"),
  );
  const flags = [`--kind ${kind} --members ${members} --rate 6`];
  const endpoints = ["L", "F", "*"];
  if (kind === "node") flags.push("--preset lan");
  if (kind === "cluster") {
    const coordination = pick("raft", "raft", "raft", "etcd", "postgres");
    flags.push(`--coordination ${coordination}`);
    if (coordination !== "raft") endpoints.push("y");
    if (random() < 0.5) flags.push(coordination === "postgres" ? "--persist" : "--dir");
    if (random() < 0.25) {
      flags.push(`--client ${pick("node", "bun", "deno")}`);
      endpoints.push("z");
    }
  }
  const round = () => {
    const [one, other] = pick("LF", "FL", "FG");
    const wait = `wait ${pick(2, 4, 6, 9)}`;
    const connections = `${pick("forget", "forget", "reset")} ${pick(...endpoints)}`;
    const packets = pick(
      `cut ${one}`,
      `cut ${one} ${other}`,
      `cut ${pick(...endpoints)} *`,
      `drop ${one} *`,
      `drop * ${one}`,
      `block ${one} ${other}`,
      `nodial * ${one}; reset ${one}`,
      `loss ${one} ${pick(5, 20, 40)}`,
      `large 4000; mtu ${one} 1400`,
    );
    const restart = pick(
      `stop ${one}; ${wait}; cont ${one}`,
      `${pick("kill", "term")} ${one}; ${wait}; start`,
      `off ${one}; ${wait}; start`,
      `off ${one}; ${wait}; ${kind === "cluster" ? `move ${one}; ` : ""}start`,
    );
    const faults = pick(
      `${connections}; wait 2`,
      `${packets}; ${wait}; heal`,
      `${packets}; ${wait}; heal; ${connections}`,
      restart,
      `${connections}; ${restart}`,
      `${packets}; ${restart}; heal`,
    );
    return `${faults}; settle ${kind === "node" ? 80 : "25 60"}`;
  };
  const steps = `${round()}; ${round()}`;
  if (kind === "cluster" && random() < 0.4) flags.push("--thread");
  return `${flags.join(" ")} ${steps}`;
}
