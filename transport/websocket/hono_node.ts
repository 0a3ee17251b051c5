/**
 * Lets `upgradeWebSocket` of `@hono/node-server` accept a socket of `listen()`. That helper needs an
 * `env` from its own package's `upgrade` listener, so the listener runs against a stand-in server.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";
import { createAdaptorServer } from "@hono/node-server";
import type { ForeignUpgrade, WsSocket } from "./node.ts";

/**
 * The prototype of an `env`. The helper and the listener exchange values under private symbols, and
 * the application may have another copy of the package, as it does if it uses `require()`. A missing
 * symbol therefore finds the one with the same description.
 */
const ANY_COPY: object = /* @__PURE__ */ new Proxy(
  {},
  {
    get(target, key, env) {
      const twin = typeof key === "symbol" && key.description !== undefined &&
        Object.getOwnPropertySymbols(env).find((one) => one.description === key.description);
      return twin ? env[twin] : Reflect.get(target, key, env);
    },
  },
);

/** Begins Hono's side of one upgrade request. It writes nothing to the socket. */
export function honoUpgrade(incoming: IncomingMessage, socket: Socket): ForeignUpgrade {
  let env: object = {};
  let opened: ((client: WsSocket) => void) | undefined;
  const responded = Promise.withResolvers<undefined>();
  const sockets = Object.assign(new EventEmitter(), {
    options: { noServer: true },
    handleUpgrade: (...[, , , callback]: [unknown, unknown, unknown, typeof opened]) =>
      opened = callback,
  });
  // With a second listener, Hono leaves the requests that it does not accept alone.
  const server = new EventEmitter().on("upgrade", () => {});
  createAdaptorServer({
    fetch: (_, bindings) => (env = bindings, responded.promise),
    createServer: (() => server) as never,
    websocket: { server: sockets as never },
    overrideGlobalObjects: false,
  });
  server.emit("upgrade", incoming, socket);
  return {
    env: Object.setPrototypeOf(env, ANY_COPY),
    async accepted() {
      responded.resolve(undefined);
      await setImmediate();
      return opened;
    },
  };
}
