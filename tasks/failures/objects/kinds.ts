/**
 * The objects of the trials.
 *
 * @module
 */
import type { Handlers, Self } from "../../../cluster/services/objects/mod.ts";

/** The number of recent entries that a journal keeps. */
export const JOURNAL_KEEPS = 100;

/** POST adds 1. */
export function counter({ storage }: Self): Handlers {
  const read = () => storage.get<number>("sum") ?? 0;
  const add = () => {
    storage.set("sum", read() + 1);
    return read();
  };
  return {
    fetch: ({ method }) => new Response(`${method === "POST" ? add() : read()}`),
  };
}

/** POST gives its query the next position, in a change of three entries; GET shows all. */
export function journal({ storage }: Self): Handlers {
  return {
    fetch({ method, url }) {
      if (method === "GET") return Response.json(Object.fromEntries(storage.entries()));
      const position = (storage.get<number>("last") ?? 0) + 1;
      storage.set("last", position);
      storage.set(`${position}`, Number(new URL(url).search.slice(1)));
      storage.delete(`${position - JOURNAL_KEEPS}`);
      return Response.json(position);
    },
  };
}
