import { inSpan, traceContext } from "../../../../kit/tracing.ts";
import type { ClientSession, ServiceClient } from "../../../member/client_service.ts";
import { SingleSends } from "../../../member/relay/order.ts";
import { packAll, unpack } from "../../../member/relay/protocol.ts";
import { labelOf } from "../failures.ts";
import type { ObjectRequest } from "../protocol.ts";
import { assertName, callRule } from "../values.ts";
import type { ClientObjects } from "./types.ts";

/** The client's half of objects. */
export function openObjects(
  { session, order }: ServiceClient<ObjectRequest>,
): { objects<T>(kind: string): ClientObjects<T> } {
  const calls = new SingleSends(order.id);
  return { objects: (kind) => clientObjects(session, calls, kind) };
}

function clientObjects<T>(
  session: ClientSession<ObjectRequest>,
  calls: SingleSends,
  kind: string,
): ClientObjects<T> {
  assertName("use objects", "kind", kind);
  const call = async (key: string, method: string, values: readonly unknown[]) => {
    const args = packAll(values, callRule({ kind, key }, method, "arguments"));
    const trace = traceContext();
    const { value } = await calls.run((order) =>
      session.request({ type: "object", kind, key, method, args, trace, order })
    );
    return unpack(value);
  };
  const methods: ProxyHandler<{ readonly key: string }> = {
    get({ key }, method) {
      // JavaScript reads these implicitly when a value is awaited or printed.
      if (typeof method === "symbol" || ["then", "toJSON", "valueOf"].includes(method)) return;
      if (method === "toString") return () => labelOf({ kind, key });
      return (...args: unknown[]) =>
        inSpan({ service: kind, method }, () => call(key, method, args));
    },
  };
  return Object.freeze({
    get(key: string) {
      assertName("get an object", "key", key);
      return new Proxy({ key }, methods) as unknown as ReturnType<ClientObjects<T>["get"]>;
    },
  });
}
