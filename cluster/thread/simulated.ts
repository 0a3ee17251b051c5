import { backendOf, coordination } from "../coordination/coordination.ts";
import { detached } from "../../kit/context.ts";
import { microtask } from "../../kit/scheduling/microtask.ts";
import type { EngineThread, ThreadOptions } from "./application/thread.ts";
import { EngineHost, type EngineHostOptions } from "./engine/engine_host.ts";
import { SharedMemory } from "./shared_memory.ts";

/** Runs the engine on this thread, behind the same messages and shared memory, as virtual time has no threads. */
export function simulateThread(
  { coordination: original, name, shared, receive }: ThreadOptions,
  join: EngineHostOptions["join"],
): EngineThread {
  const { hold: _, ...backend } = backendOf(original)!;
  const simulatedHost = backend.simulatedHost!(name);
  const { application, deliver } = simulatedHost.thread ??
    { application: simulatedHost, deliver: (_, act) => microtask(act) };
  const host = new EngineHost({
    shared: new SharedMemory(shared.buffer),
    send(message) {
      const copy = structuredClone(message);
      deliver("application", () => receive(copy));
    },
    defer: (act) => deliver("engine", act),
    join: (options) =>
      join({
        ...options,
        coordination: coordination(original.name, {
          ...backend,
          simulatedHost: () => simulatedHost,
        }),
      }),
  });
  return {
    environment: application,
    simulatedHost,
    inner: () => host.cluster,
    send(batch) {
      const copy = structuredClone(batch);
      deliver("engine", () => detached(() => host.bridge.receive(copy)));
    },
    terminate: () => Promise.resolve(host.close()),
  };
}
