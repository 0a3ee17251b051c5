import { Buffer } from "node:buffer";
import type { PointInTime } from "../../store/core/replica/point_in_time.ts";
import { batchesOf } from "./batches.ts";
import { type BackupEntry, encodeFrameInSteps } from "./format.ts";
import type { StoredFormats } from "./stored_formats.ts";

/** A part of a partition's snapshot. */
export interface PageContent {
  readonly isLast: boolean;
  /** A frame or a piece of one, in Base64; empty if there are no entries. */
  readonly frame: string;
  readonly entries: number;
  /** Whether it continues the last page's frame. It repeats `entries`. */
  readonly isContinued?: boolean;
  readonly token: number;
}

export const PAGE_BYTES: number = 256 * 1024;
export const EMPTY_PAGE: PageContent = { isLast: false, frame: "", entries: 0, token: 0 };

/**
 * Yields the pages of a view. A large entry takes many, at first empty ones while it is compressed:
 * a leader that did this in one turn would lose its lease, and the partition would start again.
 */
export function* pagesOf(
  view: PointInTime,
  formats: StoredFormats,
): Generator<PageContent, undefined> {
  for (;;) {
    const batches = batchesOf(view.next(PAGE_BYTES) as BackupEntry[]);
    const last = batches.pop() ?? [];
    for (const batch of batches) yield* pagesOfBatch(batch, false, formats);
    const { isDone } = view;
    yield* pagesOfBatch(last, isDone, formats);
    if (isDone) return;
  }
}

function* pagesOfBatch(
  batch: readonly BackupEntry[],
  isLast: boolean,
  formats: StoredFormats,
): Generator<PageContent> {
  const token = batch.reduce((token, entry) => Math.max(token, formats.tokenOf(entry)), 0);
  const content = batch.filter(([key]) => formats.placementKeyOf(key) !== undefined)
    .map((entry) => formats.portable(entry));
  if (content.length === 0) return yield { ...EMPTY_PAGE, isLast, token };
  const steps = encodeFrameInSteps({ type: "entries", content });
  let step = steps.next();
  for (; !step.done; step = steps.next()) yield EMPTY_PAGE;
  for (const [index, piece] of step.value.entries()) {
    yield {
      isLast: isLast && index === step.value.length - 1,
      frame: Buffer.from(piece.buffer, piece.byteOffset, piece.length).toString("base64"),
      entries: content.length,
      ...(index > 0 && { isContinued: true }),
      token,
    };
  }
}
