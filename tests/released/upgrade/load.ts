/** The load that members and clients generate during an upgrade. */
import { setTimeout as delay } from "node:timers/promises";
import type { UpgradeEvent } from "./history.ts";

export const SECRET = "a secret of the rolling upgrade";
export const LISTS = 12;
const INTERVAL_MS = 200;
const LOCK_HOLD_MS = 20;
const MAX_ROUNDS = 6_000;

/** Operations by the type of event that they report. Each call gets a unique key. */
export type Operations = {
  [T in UpgradeEvent["type"]]?: (key: string, round: number) => Promise<unknown>;
};

export function valueOf(key: string): object {
  return { key, bytes: new TextEncoder().encode(key) };
}

export function report(event: UpgradeEvent): void {
  console.log(`event ${JSON.stringify(event)}`);
}

export async function holdLock(
  { token, signal }: { readonly token: number; readonly signal: AbortSignal },
): Promise<void> {
  const fromMs = Date.now();
  await delay(LOCK_HOLD_MS, undefined, { signal });
  report({ type: "lock", held: { fromMs, toMs: Date.now(), token: String(token) } });
}

/** Repeats each operation. The returned function stops that, and awaits the calls in flight. */
export function startLoad(operations: Operations): () => Promise<void> {
  const prefix = crypto.randomUUID();
  let running = true;
  const loops = (Object.keys(operations) as UpgradeEvent["type"][]).map(async (type) => {
    for (let round = 0; running && round < MAX_ROUNDS; round++) {
      const key = `${prefix} ${round}`;
      await operations[type]!(key, round).then(
        () => report({ type, key }),
        ({ message, outcome }) => report({ type, key, error: { message, outcome } }),
      );
      await delay(INTERVAL_MS);
    }
  });
  return async () => {
    running = false;
    await Promise.all(loops);
  };
}
