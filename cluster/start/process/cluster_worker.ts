/** Whether this process is a worker of `node:cluster`. An engine's thread cannot see that, and is told. */
export function isClusterWorker(): boolean {
  const { process } = globalThis;
  return process.getBuiltinModule("node:worker_threads").workerData?.ckEngine?.isClusterWorker ??
    (process.getBuiltinModule("node:cluster") as { readonly isWorker?: boolean }).isWorker === true;
}
