import type { GossipEffect } from "../gossip/strategy.ts";
import type { Ending, Message, Packet, ProcessInfo, ViewChange, Watcher } from "./observation.ts";

type Hooks = { [Hook in keyof Watcher]-?: NonNullable<Watcher[Hook]>[] };

/** Dispatches each event to the watchers that implement its hook. */
export class Hub implements Required<Watcher> {
  readonly #hooks: Hooks = {
    started: [],
    ended: [],
    slept: [],
    woke: [],
    leaving: [],
    viewed: [],
    sent: [],
    delivered: [],
    written: [],
    exchanged: [],
    effect: [],
    overflowed: [],
    stepped: [],
  };

  /** Subscribes a watcher to future events. */
  add(watcher: Watcher): void {
    for (const hook of Object.keys(this.#hooks) as (keyof Watcher)[]) {
      const call = watcher[hook];
      if (call !== undefined) (this.#hooks[hook] as unknown[]).push(call.bind(watcher));
    }
  }

  /** See {@link Watcher.started}. */
  started(proc: ProcessInfo): void {
    for (const call of this.#hooks.started) call(proc);
  }
  /** See {@link Watcher.ended}. */
  ended(proc: ProcessInfo, how: Ending): void {
    for (const call of this.#hooks.ended) call(proc, how);
  }
  /** See {@link Watcher.slept}. */
  slept(proc: ProcessInfo): void {
    for (const call of this.#hooks.slept) call(proc);
  }
  /** See {@link Watcher.woke}. */
  woke(proc: ProcessInfo): void {
    for (const call of this.#hooks.woke) call(proc);
  }
  /** See {@link Watcher.leaving}. */
  leaving(proc: ProcessInfo): void {
    for (const call of this.#hooks.leaving) call(proc);
  }
  /** See {@link Watcher.viewed}. */
  viewed(proc: ProcessInfo, change: ViewChange): void {
    for (const call of this.#hooks.viewed) call(proc, change);
  }
  /** See {@link Watcher.sent}. */
  sent(packet: Packet): void {
    for (const call of this.#hooks.sent) call(packet);
  }
  /** See {@link Watcher.delivered}. */
  delivered(proc: ProcessInfo, packet: Packet): void {
    for (const call of this.#hooks.delivered) call(proc, packet);
  }
  /** See {@link Watcher.written}. */
  written(message: Message): void {
    for (const call of this.#hooks.written) call(message);
  }
  /** See {@link Watcher.exchanged}. */
  exchanged(proc: ProcessInfo, outcome: "response" | "failed"): void {
    for (const call of this.#hooks.exchanged) call(proc, outcome);
  }
  /** See {@link Watcher.effect}. */
  effect(proc: ProcessInfo, effect: GossipEffect): void {
    for (const call of this.#hooks.effect) call(proc, effect);
  }
  /** See {@link Watcher.overflowed}. */
  overflowed(proc: ProcessInfo): void {
    for (const call of this.#hooks.overflowed) call(proc);
  }
  /** See {@link Watcher.stepped}. */
  stepped(proc: ProcessInfo): void {
    for (const call of this.#hooks.stepped) call(proc);
  }
}
