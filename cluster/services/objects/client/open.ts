import { assertNoOptions } from "../../../../kit/pure/arguments.ts";
import { inSpan, traceContext } from "../../../../kit/tracing.ts";
import type { ClientSession, ServiceClient } from "../../../member/client_service.ts";
import { SingleSends } from "../../../member/relay/order.ts";
import { packAll, type Served, unpack } from "../../../member/relay/protocol.ts";
import { assertNoExtra } from "../../../store/selectors.ts";
import { failureOf, labelOf } from "../failures.ts";
import { MAX_REQUESTS } from "../limits.ts";
import type { ObjectRequest } from "../protocol.ts";
import { assertName, callRule } from "../values.ts";
import { Windows } from "../windows.ts";
import type { ClientObjects } from "./types.ts";

/** The client's half of objects. */
export function openObjects(
  { session, order, environment: { clock }, timeoutMs }: ServiceClient<ObjectRequest>,
): { objects<T>(kind: string): ClientObjects<T> } {
  const calls = new SingleSends(order.id);
  const windows = new Windows({ clock, timeoutMs, sizeOf: () => MAX_REQUESTS });
  return {
    objects(kind, ...extra: unknown[]) {
      // A member's `objects()` takes the function that makes an object.
      if (typeof extra[0] === "function") assertNoExtra("use objects", extra, "objects(kind)");
      assertNoOptions("use objects", extra[0]);
      return clientObjects(session, calls, windows, kind);
    },
  };
}

function clientObjects<T>(
  session: ClientSession<ObjectRequest>,
  calls: SingleSends,
  windows: Windows,
  kind: string,
): ClientObjects<T> {
  assertName("use objects", "kind", kind);
  const call = async (key: string, method: string, values: readonly unknown[]) => {
    const args = packAll(values, callRule({ kind, key }, method, "arguments"));
    const trace = traceContext();
    const orderKey = `${kind.length} ${kind}${key}`;
    const send = () =>
      calls.run((order) =>
        session.request({ type: "object", kind, key, method, args, trace, order }, { orderKey })
      );
    const { value } = await new Promise<Served>((resolve, reject) =>
      windows.submit(orderKey, {
        bytes: args.reduce((sum, { length }) => sum + length, 0),
        start: () => send().then(resolve, reject),
        refuse: () => reject(failureOf(labelOf({ kind, key }), "overloaded", false)),
      })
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
    get(key: string, options?: unknown) {
      assertNoOptions("get an object", options);
      assertName("get an object", "key", key);
      return new Proxy({ key }, methods) as unknown as ReturnType<ClientObjects<T>["get"]>;
    },
  });
}
