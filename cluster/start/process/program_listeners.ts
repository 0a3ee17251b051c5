/**
 * Tells whether the program has signal listeners of its own.
 *
 * @module
 */

import { processWide } from "../../../kit/process_wide.ts";

/** Marks the listeners of members, in whichever copy of this package. */
const MEMBER_LISTENER: unique symbol = Symbol.for("@ck/cluster signal");

type DenoListen = (signal: string, listener: () => void) => void;

interface Globals {
  readonly Deno?: Record<"addSignalListener" | "removeSignalListener", DenoListen>;
}

/** Deno's `process` passes a wrapper without the mark to `Deno.addSignalListener()`. */
const adding = /* @__PURE__ */ processWide("adding-signal-listener", () => ({ isMember: false }));

/** Adds a member's listener first, as Bun does not tell which were added with `once`; Deno does, but ignores the order. */
export function addMemberListener(signal: NodeJS.Signals, listener: () => void): void {
  adding.isMember = true;
  try {
    globalThis.process.prependListener(
      signal,
      Object.assign(listener, { [MEMBER_LISTENER]: true }),
    );
  } finally {
    adding.isMember = false;
  }
}

/** Deno cannot list its own signal listeners, so only those that are added from now on are seen. */
export class DenoListeners {
  readonly #bySignal = new Map<string, Set<() => void>>();
  readonly #undo: (() => void)[] = [];

  constructor() {
    this.#observe("addSignalListener", "add");
    this.#observe("removeSignalListener", "delete");
  }

  has(signal: NodeJS.Signals): boolean {
    return (this.#bySignal.get(signal)?.size ?? 0) > 0;
  }

  close(): void {
    for (const act of this.#undo) act();
  }

  #observe(name: keyof NonNullable<Globals["Deno"]>, change: "add" | "delete"): void {
    const { Deno } = globalThis as Globals;
    if (Deno === undefined) return;
    const original = Deno[name];
    const observed: DenoListen = (signal, listener) => {
      original(signal, listener);
      if (adding.isMember) return;
      if (!this.#bySignal.has(signal)) this.#bySignal.set(signal, new Set());
      this.#bySignal.get(signal)![change](listener);
    };
    Reflect.set(Deno, name, observed);
    this.#undo.push(() => Deno[name] === observed && Reflect.set(Deno, name, original));
  }
}

/** Watches the program's listeners. Create it after the member has added its own. */
export class ProgramListeners {
  /** A `once` listener may already be removed when the member's listener runs. */
  readonly #once: Set<NodeJS.Signals>;
  /** The signals that the program has had a listener for. */
  readonly #handled: Set<NodeJS.Signals>;
  readonly #native: DenoListeners;

  constructor(signals: readonly NodeJS.Signals[], native: DenoListeners = new DenoListeners()) {
    const { process } = globalThis;
    this.#once = new Set(
      signals.filter((signal) => process.rawListeners(signal).some((one) => "listener" in one)),
    );
    this.#native = native;
    this.#handled = new Set(signals.filter((signal) => this.#has(signal)));
  }

  /**
   * Classifies a signal that has arrived. `handled`: the program decides what it does. `passedOn`: the
   * program has removed its listener, and may have sent the signal again to end the process.
   */
  receive(signal: NodeJS.Signals, isFirst: boolean): "handled" | "passedOn" | "unhandled" {
    const isHandled = this.#has(signal);
    this.#once.delete(signal);
    if (!isHandled) return !isFirst && this.#handled.delete(signal) ? "passedOn" : "unhandled";
    this.#handled.add(signal);
    return "handled";
  }

  #has(signal: NodeJS.Signals): boolean {
    const others = globalThis.process.listeners(signal).filter((one) => !(MEMBER_LISTENER in one));
    return this.#once.has(signal) || this.#native.has(signal) ||
      others.length > passiveListenerCount();
  }

  close(): void {
    this.#native.close();
  }
}

/** The listeners of the package `signal-exit` (4 and 3), which ends the process only if no other listener exists. */
export function passiveListenerCount(): number {
  const emitters = [
    Reflect.get(globalThis, Symbol.for("signal-exit emitter")),
    Reflect.get(globalThis.process, "__signal_exit_emitter__"),
  ];
  return emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
}
