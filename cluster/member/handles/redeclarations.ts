/**
 * After a save, Vite evaluates the changed module and its importers again, but keeps the module that
 * holds the member. What such a module declares must replace what its last evaluation declared.
 * Vite tells server modules nothing of that, so the module is found in the stack.
 *
 * @module
 */
import { isGranted, readVariable } from "../../../kit/environment.ts";
import type { HostInternals } from "../internals.ts";

/** Declarations that follow each other more closely belong to one evaluation. */
const SAME_LOAD_MS = 500;
const MAX_FRAMES = 50;
/** The frame above Vite's evaluator (from version 6, and before), or that of SvelteKit's `init` hook. */
const LOADING_FRAME =
  /([^\s(]+?)(?::\d+)+\)?\n.*\b(?:runInlinedModule|instantiateModule)\b|\binit \((.*hooks\.server\.\w+)/;

interface Load {
  lastMs: number;
  readonly disposers: (() => void)[];
}

const processLoads = new Map<string, Load>();

/**
 * Ends what an earlier evaluation of the calling module declared under a key. Without Vite's
 * development server it does nothing, nor for a call from a request or a timer.
 *
 * @returns Registers the function that ends the new declaration.
 */
export function redeclare(internals: HostInternals, key: string): (dispose: () => void) => void {
  return redeclareIn(() => internals.part("module loads", () => new Map<string, Load>()), key);
}

/** {@link redeclare} for an adapter, whose member or client may be a promise that each load creates. */
export function redeclareInProcess(key: string): (dispose: () => void) => void {
  return redeclareIn(() => processLoads, key);
}

/** Whether the process runs under a development server. */
export function isDevelopment(): boolean {
  return isGranted({ name: "env", variable: "NODE_ENV" }) &&
    readVariable("NODE_ENV") === "development";
}

function redeclareIn(loadsOf: () => Map<string, Load>, key: string): (dispose: () => void) => void {
  const file = loadingFile();
  if (file === undefined) return () => {};
  const loads = loadsOf();
  const id = `${file} ${key}`;
  const load = loads.get(id) ?? { lastMs: -Infinity, disposers: [] };
  loads.set(id, load);
  if (Date.now() - load.lastMs > SAME_LOAD_MS) {
    for (const dispose of load.disposers.splice(0)) dispose();
  }
  return (dispose) => {
    load.lastMs = Date.now();
    load.disposers.push(dispose);
  };
}

function loadingFile(): string | undefined {
  if (!isDevelopment()) return undefined;
  const errors = Error as { stackTraceLimit?: number | undefined };
  const limit = errors.stackTraceLimit;
  Reflect.set(errors, "stackTraceLimit", MAX_FRAMES);
  const { stack = "" } = new Error();
  Reflect.set(errors, "stackTraceLimit", limit);
  const [, module, hooks] = LOADING_FRAME.exec(stack) ?? [];
  return module ?? hooks;
}
