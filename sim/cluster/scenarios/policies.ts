import { bug, tripping } from "../../planted/cluster.ts";
import { Clients } from "../clients/clients.ts";
import { PolicyWorkload } from "../policies/workload.ts";
import type { Scenario } from "../scenario.ts";
import { Threads } from "../threads/threads.ts";

const GATE = "cluster/store/policies/gate.ts";
const SURVEY = "cluster/store/policies/survey.ts";

/** Writes race with the reclaim of their policies. In every third seed, members have threads. */
export const scenario: Scenario = {
  faultsMs: 8_000,
  workloads(world) {
    const clients = new Clients(world);
    const threads = world.streams.seed % 3 === 0 ? [new Threads(world)] : [];
    return [clients, new PolicyWorkload(clients), ...threads];
  },
  bugs: tripping("has data without its policy", [
    bug("policy-not-restored", "A leader accepts a write whose policy was reclaimed.", [
      GATE,
      "policyVersionOf(slot?.record) < policyVersion",
      "false",
    ]),
    bug("write-passes-mark", "A leader accepts a write between its report and the drop.", [
      GATE,
      "slot.record.markedVersion === undefined",
      "true",
    ]),
    bug("drop-trusts-later-mark", "A drop takes another member's later mark for its own.", [
      "cluster/coordination/core/reducer/policies.ts",
      "markedVersion <= (command.surveyedVersion ?? 0)",
      "true",
    ]),
    bug("survey-skips-log", "A leader reports before it has committed what it accepted.", [
      SURVEY,
      'purpose === "drop"',
      "false",
    ]),
    bug("survey-before-mark", "A leader reports before it has applied the mark.", [
      SURVEY,
      "state.version >= version",
      "true",
    ]),
    bug("survey-incomplete", "A policy is dropped although a partition has not reported.", [
      "cluster/store/policies/reclaimer.ts",
      "if (!isComplete) continue;",
      "",
    ]),
  ]),
};
