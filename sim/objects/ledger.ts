import type { Handlers, Self } from "../../objects/types.ts";
import type { Account } from "./account.ts";

/** A text, and the token of the owner that wrote it. */
export type Entry = readonly [text: string, token: number];

/** The object that is simulated: a list that only grows. It tells each new entry to all its sockets. */
export interface Ledger extends Handlers {
  /** Returns the position of the text. */
  add(text: string, afterMs: number): number | Promise<number>;
  /** Has another ledger add it. */
  relay(to: number, text: string): Promise<number>;
  /** Has an alarm add it. */
  plan(text: string, afterMs: number): void;
  read(): { readonly entries: readonly Entry[]; readonly clients: readonly unknown[] };
}

/** What a ledger has of its process. */
export interface Site {
  sleep(ms: number): Promise<void>;
  wallMs(): number;
  add(to: number, text: string): Promise<number>;
}

/** Starts a ledger, and reports each of its events to the account. */
export function ledgerOf(self: Self, account: Account, site: Site): Ledger {
  const { storage, sockets, token } = self;
  const entries = [...storage.entries<Entry>("#")].map(([, entry]) => entry);
  const enter = account.starts(token, entries);
  if ((storage.get("count") ?? 0) !== entries.length) account.wrong("half a turn was stored");
  const add = (text: string) => {
    storage.append([text, token]);
    const position = entries.push([text, token]) - 1;
    storage.set("count", entries.length);
    for (const socket of sockets) socket.send(JSON.stringify([position, text]));
    return position;
  };
  const handlers: Ledger = {
    add: (text, afterMs) => afterMs === 0 ? add(text) : site.sleep(afterMs).then(() => add(text)),
    relay: (to, text) => site.sleep(50).then(() => site.add(to, text)),
    plan: (text, afterMs) => self.alarm(text, new Date(site.wallMs() + afterMs)),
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
