import { processWide } from "../../kit/process_wide.ts";

/**
 * For a peer's request to `listen()`: the functions by which the listener's shutdown resets the
 * transport's streams, since those never end by themselves.
 */
export const peerStreamResets: WeakMap<Request, Set<() => void>> = /* @__PURE__ */ processWide(
  "peer-stream-resets",
  () => new WeakMap(),
);
