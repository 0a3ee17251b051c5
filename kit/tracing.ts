/**
 * Spans for the OpenTelemetry SDK that the application has registered, if any. All 1.x copies of
 * `@opentelemetry/api` share their providers through one global. Reading it in place of an import
 * leaves bundlers nothing to resolve, and costs one property lookup while tracing is off.
 *
 * @module
 */

const API = Symbol.for("opentelemetry.js.api.1");
const SCOPE = "@ck/cluster";
const SERVER = 1, CLIENT = 2;
const STATUS_ERROR = 2;
/** Twice the W3C limit for baggage. */
const MAX_CARRIER_LENGTH = 16_384;

type Carrier = Record<string, string>;

interface Span {
  setAttribute(name: string, value: string): unknown;
  setStatus(status: { readonly code: number }): unknown;
  end(): void;
}

/** The parts of the registered providers that are used here. */
interface Providers {
  readonly trace?: {
    getTracer(scope: string): {
      startActiveSpan<T>(name: string, options: object, parent: unknown, run: (span: Span) => T): T;
    };
  };
  readonly context?: { active(): unknown };
  readonly propagation?: {
    inject(context: unknown, carrier: Carrier, setter: typeof ACCESSORS): void;
    extract(context: unknown, carrier: Carrier, getter: typeof ACCESSORS): unknown;
  };
}

const ACCESSORS = {
  set: (carrier: Carrier, name: string, value: string): void => void (carrier[name] = value),
  get: (carrier: Carrier, name: string): string | undefined => carrier[name],
  keys: (carrier: Carrier): string[] => Object.keys(carrier),
};

/** A remote call. It holds no key, argument or error text, as those may be secrets. */
export interface TracedCall {
  readonly service: string;
  readonly method: string;
  /** Given at the receiver: the caller's {@link traceContext}. */
  readonly parent?: string;
}

function providers(): Providers | undefined {
  return (globalThis as { [API]?: Providers })[API];
}

/** Whether the application has registered a tracer provider and a context manager. */
export function isTracing(): boolean {
  const api = providers();
  return api?.trace !== undefined && api.context !== undefined;
}

/** The active context as the application's propagator writes it; empty if there is none. */
export function traceContext(): string {
  const api = providers();
  if (api?.propagation === undefined || api.context === undefined) return "";
  try {
    const carrier: Carrier = {};
    api.propagation.inject(api.context.active(), carrier, ACCESSORS);
    const text = JSON.stringify(carrier);
    return text === "{}" || text.length > MAX_CARRIER_LENGTH ? "" : text;
  } catch {
    return ""; // a propagator's failure must not fail the call
  }
}

/** Runs `code` in a span that lasts until its result settles. A failure of the SDK only loses the span. */
export function inSpan<T>({ service, method, parent }: TracedCall, code: () => T): T {
  if (!isTracing()) return code();
  const { trace, context, propagation } = providers()!;
  let hasStarted = false;
  try {
    const active = context!.active();
    return trace!.getTracer(SCOPE).startActiveSpan(
      `${service}/${method}`,
      {
        kind: parent === undefined ? CLIENT : SERVER,
        attributes: { "rpc.system": "ck-cluster", "rpc.service": service, "rpc.method": method },
      },
      parent && propagation ? propagation.extract(active, JSON.parse(parent), ACCESSORS) : active,
      (span) => {
        hasStarted = true;
        return runToEnd(span, code);
      },
    );
  } catch (error) {
    if (hasStarted) throw error;
    return code();
  }
}

function runToEnd<T>(span: Span, code: () => T): T {
  const returned = <V>(value: V): V => {
    end(span);
    return value;
  };
  const threw = (error: unknown): never => {
    end(span, { error });
    throw error;
  };
  try {
    const result = code();
    const isAsync = typeof (result as PromiseLike<unknown> | undefined)?.then === "function";
    return isAsync ? Promise.resolve(result).then(returned, threw) as T : returned(result);
  } catch (error) {
    return threw(error);
  }
}

function end(span: Span, failure?: { readonly error: unknown }): void {
  try {
    if (failure !== undefined) {
      const { name = "_OTHER", reason } = Object(failure.error);
      span.setAttribute("error.type", String(name === "ClusterError" ? reason : name));
      span.setStatus({ code: STATUS_ERROR });
    }
    span.end();
  } catch {
    // A span processor, or a getter of the error, threw.
  }
}
