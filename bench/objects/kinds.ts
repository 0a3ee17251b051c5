/**
 * The objects that are measured.
 *
 * @module
 */
import type { Handlers, Self } from "../../cluster/services/objects/mod.ts";

/** The number of recent entries that a journal keeps. */
export const JOURNAL_KEEPS = 100;

/** A token bucket that is never empty. */
export function limit(): { take(): boolean } {
  let [tokens, atMs] = [1e9, performance.now()];
  return {
    take() {
      const nowMs = performance.now();
      tokens = Math.min(1e9, tokens + nowMs - atMs) - 1;
      atMs = nowMs;
      return tokens >= 0;
    },
  };
}

/** POST adds 1. */
export function counter({ storage }: Self): Handlers & Record<"add" | "read", () => number> {
  const read = () => storage.get<number>("sum") ?? 0;
  const add = () => {
    storage.set("sum", read() + 1);
    return read();
  };
  return {
    add,
    read,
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

/** Sends each message to all. */
export function room({ sockets }: Self): Handlers {
  return { open() {}, message: (_, data) => sockets.forEach((socket) => socket.send(data)) };
}

/** The document of the editor among the examples. */
export async function document(self: Self, isStored: boolean): Promise<Handlers> {
  const Y = await import("yjs");
  const storage = isStored ? self.storage : undefined;
  const doc = new Y.Doc();
  for (const [, update] of storage?.entries<Uint8Array>() ?? []) Y.applyUpdate(doc, update);
  doc.on("update", (update: Uint8Array, from: unknown) => {
    if (storage?.size === 500) storage.clear();
    storage?.append(storage.size === 0 ? Y.encodeStateAsUpdate(doc) : update);
    for (const socket of self.sockets) if (socket !== from) socket.send(update);
  });
  return {
    open: (socket) => socket.send(Y.encodeStateAsUpdate(doc)),
    message: (socket, data) => Y.applyUpdate(doc, data as Uint8Array, socket),
  };
}

/** POST counts the bytes of its body; GET sends as many as its query says. */
export function pipe(): Handlers & { written(): number } {
  let written = 0;
  return {
    written: () => written,
    async fetch({ body, url }) {
      if (body !== null) {
        let bytes = 0;
        for await (const chunk of body) bytes += chunk.length;
        return Response.json(bytes);
      }
      const bytes = Number(new URL(url).search.slice(1));
      written = 0;
      return new Response(
        new ReadableStream({
          pull(controller) {
            controller.enqueue(new Uint8Array(65_536));
            if ((written += 65_536) >= bytes) controller.close();
          },
        }),
      );
    },
  };
}
