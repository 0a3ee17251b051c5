/**
 * `Deno.serve` and `Bun.serve` send only responses of the runtime's own class, and an application
 * may replace the global one, as `@hono/node-server` and undici's `install()` do. Deno then crashes,
 * and Bun sends 204.
 *
 * @module
 */
import { loadModule } from "../../kit/load_module.ts";
import type { DenoServe } from "./deno_server.ts";
import { logFailure } from "./guard.ts";

/** The runtime's own `Response`. */
export type NativeResponse = typeof Response;

let found: NativeResponse | undefined;

/** Finds the class on Deno or Bun. It waits only if no global leads to the class any more. */
export function nativeResponse(): NativeResponse | Promise<NativeResponse> {
  for (let one = Response; !found && one?.prototype; one = Object.getPrototypeOf(one)) {
    if (isBuiltIn(one)) found = one;
  }
  return found ?? sample().then(({ constructor }) => found = constructor as NativeResponse);
}

function isBuiltIn(candidate: NativeResponse): boolean {
  return "Deno" in globalThis
    ? Object.hasOwn(candidate.prototype, Symbol.for("Deno.privateCustomInspect"))
    : /^function Response\(\) \{\s*\[native code\]/.test(`${candidate}`);
}

/** A response that the runtime itself has made. */
function sample(): Promise<Response> {
  const { Deno, Bun } = globalThis as { Deno?: DenoServe; Bun?: { fetch: typeof fetch } };
  return Deno === undefined ? Bun!.fetch("data:,") : upgradeResponse(Deno);
}

/** Apart from `fetch`, which is replaced too, only an upgrade makes Deno create a response. */
async function upgradeResponse(runtime: DenoServe): Promise<Response> {
  const { connect } = await loadModule("node:net", () => import("node:net"));
  const { promise, resolve, reject } = Promise.withResolvers<Response>();
  const server = runtime.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
    const { response } = runtime.upgradeWebSocket(request, { protocol: undefined, idleTimeout: 0 });
    resolve(response);
    return response;
  });
  const socket = connect(server.addr.port, "127.0.0.1").on("error", reject)
    .on("close", () => reject(new Error("Deno closed a connection on loopback")));
  socket.write(
    "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n" +
      "sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n",
  );
  try {
    return await promise;
  } finally {
    socket.destroy();
    await server.shutdown();
  }
}

/** Returns the response itself if the runtime can send it, and otherwise an equal one. */
export function toNative(Native: NativeResponse, response: Response): Response {
  if (Object.getPrototypeOf(response) === Native.prototype) return response;
  // Reading this makes `@hono/node-server` create a native response, whose body keeps its length.
  const { statusText } = response;
  const wrapped = Object.getOwnPropertySymbols(response).map((key) => Reflect.get(response, key))
    .find((value) => value instanceof Native && value.headers === response.headers);
  if (wrapped !== undefined) return toNative(Native, wrapped);
  if (hasNativeState(Native, response)) return response; // a subclass
  const { body, status, headers } = response;
  try {
    return new Native(body, { status, statusText, headers: [...headers] });
  } catch (error) {
    // undici does not notice that the runtime has read a body.
    logFailure("a request handler has returned a Response that was already sent", error);
    return new Native(null, { status: 500 });
  }
}

/** `instanceof` also accepts a class that only borrows the prototype. */
function hasNativeState(Native: NativeResponse, response: Response): boolean {
  if (!(response instanceof Native)) return false;
  try {
    return Reflect.get(Native.prototype, "status", response) > 0;
  } catch {
    return false;
  }
}
