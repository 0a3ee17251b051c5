import type { Handlers, Self } from "../../cluster/services/objects/types.ts";
import type { Audit } from "./audit.ts";

/** A string and the fencing token of the owner that wrote it. */
export type Entry = readonly [text: string, token: number];

/** The simulated object: an append-only list that broadcasts each new entry to its sockets. */
export interface Ledger extends Handlers {
  /** Adds an entry and returns its position. */
  add(text: string, afterMs: number): number | Promise<number>;
  /** Adds an entry by calling another ledger. */
  relay(to: number, text: string): Promise<number>;
  /** Schedules an alarm that adds an entry. */
  plan(text: string, afterMs: number): void;
  read(): { readonly entries: readonly Entry[]; readonly clients: readonly unknown[] };
}

/** The process that hosts a ledger. */
export interface LedgerHost {
  sleep(ms: number): Promise<void>;
  wallMs(): number;
  add(to: number, text: string): Promise<number>;
}

/** Starts a ledger, and reports each of its events to the audit. */
export function ledgerOf(self: Self, audit: Audit, host: LedgerHost): Ledger {
  const { storage, sockets, token } = self;
  const entries = [...storage.entries<Entry>("#")].map(([, entry]) => entry);
  const enter = audit.activated(token, entries);
  if ((storage.get("count") ?? 0) !== entries.length) audit.fail("half a turn was stored");
  const add = (text: string) => {
    storage.append([text, token]);
    const position = entries.push([text, token]) - 1;
    storage.set("count", entries.length);
    for (const socket of sockets) socket.send(JSON.stringify([position, text]));
    return position;
  };
  const handlers: Ledger = {
    add: (text, afterMs) => afterMs === 0 ? add(text) : host.sleep(afterMs).then(() => add(text)),
    relay: (to, text) => host.sleep(50).then(() => host.add(to, text)),
    plan: (text, afterMs) => self.alarm(text, new Date(host.wallMs() + afterMs)),
    read: () => ({ entries, clients: [...sockets].map(({ data }) => data) }),
    fetch: ({ url }) =>
      new Response(null, { headers: { position: `${add(url.split("/").pop()!)}` } }),
    open(socket, { url }) {
      socket.data = url.split("/").pop();
      socket.send(JSON.stringify([entries.length - 1]));
    },
    message: (_, text) => add(text as string),
    alarm: add,
    stop: () => {},
  };
  const entered = ([name, handler]: [string, (...args: unknown[]) => unknown]) => [
    name,
    (...args: unknown[]) => (enter(), handler(...args)),
  ];
  return Object.fromEntries(Object.entries(handlers).map(entered));
}
