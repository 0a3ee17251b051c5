/**
 * Keeps idle cores out of sleep states, for all contenders. With one caller, three nodes sleep and
 * wake several times per command. On a virtual machine that takes longer than the work, and varies
 * with the host.
 *
 * @module
 */

/** Gives every core a loop that runs only when nothing else does (SCHED_IDLE), until disposed of, or this process is gone. */
export function keepAwake(): Disposable {
  const loops = Array.from(
    { length: navigator.hardwareConcurrency },
    () =>
      new Deno.Command("chrt", {
        args: ["--idle", "0", "sh", "-c", "while kill -0 $PPID; do :; done 2>/dev/null"],
        stdin: "null",
      }).spawn(),
  );
  return { [Symbol.dispose]: () => loops.forEach((loop) => loop.kill("SIGKILL")) };
}
