/** A member with a queue. */
import { type KeyLimits, queue } from "../../../cluster/services/messaging.ts";
import { cluster, member } from "../../../tests/support/store_member.ts";
import { serveCalls } from "../../../tests/support/remote.ts";
import { type Data, loadOf, type Subject } from "./load.ts";

let subject: Subject | undefined;

function create(): Subject {
  const tasks = queue<Data>(cluster, "load");
  return {
    add: (all) =>
      all.length === 1 ? tasks.add(all[0]!) : Promise.all(all.map((one) => tasks.add(one))),
    work: (handler, concurrency) => tasks.work(({ data }) => handler(data), { concurrency }),
  };
}

/** Spreads the tasks evenly over a number of keys. */
function useKeys(count: number, perKey: KeyLimits | null): void {
  const tasks = queue<Data>(cluster, "load", { perKey: perKey ?? undefined });
  let added = 0;
  subject = {
    ...create(),
    add: (all) =>
      Promise.all(all.map((one) => tasks.add(one, { key: `tenant ${added++ % count}` }))),
  };
}

export const functions = { ...member, useKeys, ...loadOf(() => subject ??= create()) };

serveCalls(functions);
