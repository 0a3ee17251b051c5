/** Below the time after which a dialler pings. */
export const ACK_DELAY_MS = 500;

/**
 * Tells an acceptor when to acknowledge data to which it sends no response. On a slow link a ping
 * waits behind that data, so only these acknowledgements show the dialler that it arrives.
 */
export class DelayedAck {
  #unansweredSinceMs: number | undefined;

  sent(): void {
    this.#unansweredSinceMs = undefined;
  }

  /** Records an arrival. @returns Whether to acknowledge it now. */
  received(): boolean {
    const nowMs = performance.now();
    if (nowMs - (this.#unansweredSinceMs ??= nowMs) < ACK_DELAY_MS) return false;
    this.#unansweredSinceMs = nowMs;
    return true;
  }
}
