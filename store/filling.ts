import type { Clock } from "../kit/clock.ts";
import type { Fill, Piece } from "./core/change.ts";
import type { Copy } from "./core/copy.ts";
import { portionsOf } from "./core/image.ts";

/** Options of {@link fillCopy}. */
export interface FillingOptions {
  readonly clock: Clock;
  /** Whether others write, and nobody waits for this copy: then it takes its time. */
  readonly givesWay: () => boolean;
  readonly send: (message: Fill | Piece) => Promise<void>;
}

const PIECE_BYTES = 256 * 1024;
/** A write may have to wait while one piece is packed. */
const SMALL_PIECE_BYTES = 48 * 1024;
/** The pause after a piece that gives way, as a multiple of the time that it took. */
const PAUSE_FACTOR = 2;
const MOST_PAUSE_MS = 20;

/** Sends all of a copy in pieces, while writes go on: what they change goes along by itself. */
export async function fillCopy(
  copy: Copy,
  fill: Fill,
  { clock, givesWay, send }: FillingOptions,
): Promise<void> {
  const { to, attempt } = fill;
  await send(fill);
  let index = 0;
  for (const portion of portionsOf(copy, () => givesWay() ? SMALL_PIECE_BYTES : PIECE_BYTES)) {
    const sentMs = clock.now();
    await send({ type: "piece", to, attempt, index: index++, till: copy.done, ...portion });
    if (portion.isLast || !givesWay()) continue;
    const pauseMs = Math.min(MOST_PAUSE_MS, PAUSE_FACTOR * (clock.now() - sentMs));
    await new Promise<void>((resolve) => void clock.setTimer(pauseMs, resolve));
  }
}
