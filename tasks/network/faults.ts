/** The steps that break and repair links, processes and hosts. @module */
import { type Fleet, type Machine, PORT } from "./fleet.ts";
import { parseFlows } from "./host.ts";
import type { Verb } from "./schedule.ts";

/** Implementations of steps. A step may return a line to print, and throws if it fails. */
export type Steps = {
  readonly [V in Verb]?: (...args: string[]) => string | void | Promise<string | void>;
};

/** Returns the fault steps of a fleet. */
export function faultSteps(fleet: Fleet): Steps {
  const others = (names: string) =>
    fleet.machines.map(({ name }) => name).filter((name) => !names.includes(name)).join("");
  const oneWay = (from: string, to: string, match = "") => {
    const rules = fleet.named(from).map(({ host }) => `ip saddr ${host.ip} ${match} drop`);
    for (const { host } of fleet.named(to)) host.filter(rules);
  };
  const bothWays = (one: string, other: string, match = "") => {
    oneWay(one, other, match);
    if (one !== other) oneWay(other, one, match);
  };
  const filterFlows = (names: string, verdict: string, minIdleMs: number) => {
    const ips = fleet.named(names).map(({ host }) => host.ip);
    const rules = fleet.machines.map(({ host }) =>
      parseFlows(host.sockets())
        .filter(({ peerIp, idleMs }) =>
          idleMs >= minIdleMs && (ips.includes(host.ip) || ips.includes(peerIp))
        )
        .map(({ match }) => `${match} ${verdict}`)
    );
    fleet.machines.forEach(({ host }, at) => host.filter(rules[at]!));
    return `${rules.flat().length} sockets`;
  };
  const each = (act: (machine: Machine) => unknown) => async (names = "*") => {
    const machines = fleet.named(names);
    if (machines.some(({ runtime }) => !runtime)) {
      throw new RangeError("Only packet faults apply to the database");
    }
    await Promise.all(machines.map(act));
  };
  return {
    cut: (one, other = others(one)) => bothWays(one, other),
    drop: oneWay,
    nodial: (from, to) => oneWay(from, to, "tcp flags & (syn | ack) == syn"),
    block: (from, to) => oneWay(from, to, `tcp dport ${PORT}`),
    loss: (names, percent) => bothWays(names, "*", `numgen random mod 100 < ${percent}`),
    mtu: (names, bytes) => bothWays(names, "*", `meta length > ${bytes}`),
    forget: (names, idleSeconds = "0") => filterFlows(names, "drop", Number(idleSeconds) * 1_000),
    reset: (names) => filterFlows(names, "tcp flags & rst == 0 reject with tcp reset", 0),
    heal: () => fleet.machines.forEach(({ host }) => host.heal()),
    stop: each(({ program }) => program?.signal("SIGSTOP")),
    cont: each(({ program }) => program?.signal("SIGCONT")),
    term: each((machine) => fleet.end(machine, "SIGTERM")),
    kill: each((machine) => fleet.end(machine, "SIGKILL")),
    off: each(async (machine) => {
      machine.host.unplug();
      await fleet.end(machine, "SIGKILL");
      machine.host = await fleet.createHost(machine.host.ip);
    }),
    move: each(async (machine) => machine.host = await fleet.createHost()),
    start: each((machine) => fleet.start(machine)),
    add: async (runtime) => fleet.start(await fleet.add(runtime)),
    sockets(names) {
      const second = Math.round(performance.now() / 1_000);
      for (const { name, host } of fleet.named(names)) {
        fleet.save(`${name}.${second}.sockets`, host.sockets());
      }
    },
  };
}
