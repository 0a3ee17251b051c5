import { detached } from "../../kit/context.ts";
import { guardedAbortController } from "../../kit/guard.ts";
import type { Logger } from "../../kit/logger.ts";

/** Controls the signal of a hook or provider. Its listeners run outside any request's context, and their errors are logged. */
export function callbackAbortController(logger: Logger, partition: number): AbortController {
  const controller = guardedAbortController((error) =>
    logger.error("an abort listener failed", { partition, error })
  );
  return { signal: controller.signal, abort: (reason) => detached(() => controller.abort(reason)) };
}
