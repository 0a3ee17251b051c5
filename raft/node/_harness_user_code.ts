// @ts-nocheck: test code
/**
 * Starts nodes in which users' code misbehaves.
 *
 * @module
 */
import { SILENT } from "../../kit/logger.ts";
import { misbehaving } from "../../tests/support/user_code.ts";
import {
  Group,
  initialVoters,
  Journal,
  line,
  type MemberOptions,
  wrapped,
} from "./_harness_nodes.ts";
import type { RaftNode } from "./raft_node.ts";

export const alone: MemberOptions = { bootstrap: initialVoters(["a"]), logger: SILENT };
export const session = (sequence: number): object => ({ session: { client: "c", sequence } });

export async function withGroup(run: (group: Group) => Promise<void>): Promise<void> {
  const group = new Group();
  await run(group).finally(() => group.close());
}

/** Starts one node, in which a method misbehaves while `fault.isOn`. */
export async function startFaulty(
  group: Group,
  part: string,
  method: string,
  misbehave: () => unknown,
  options: MemberOptions = {},
): Promise<{ node: RaftNode<number>; fault: { isOn: boolean; calls: number } }> {
  const fault = { isOn: false, calls: 0 };
  const wrap = (target) => misbehaving(target, method, misbehave, fault);
  const journal = new Journal();
  const codec = { encode: (n) => line(`${n}`), decode: (bytes) => Number(bytes[0] - 48) };
  const parts = {
    stateMachine: () => ({ stateMachine: wrap(journal) }),
    results: () => ({ stateMachine: Object.assign(journal, { results: wrap(codec) }) }),
    log: () => ({ wrapLog: wrap }),
    snapshots: () => ({ wrapSnapshots: wrap }),
    sink: () => ({ wrapSnapshots: (store) => inResults(store, "create", wrap) }),
    transport: () => ({ transport: wrap(group.transport("a:1")) }),
  };
  const node = await group.start("a", { ...alone, ...parts[part](), ...options });
  await group.leader();
  await group.time.value(node.barrier());
  fault.isOn = true;
  return { node, fault };
}

/** The target, with `wrap` applied to all that one of its methods resolves to. */
export function inResults<T extends object>(
  target: T,
  method: string,
  wrap: (result: object) => object,
): T {
  return wrapped(target, { [method]: async (...args) => wrap(await target[method](...args)) });
}
