// @ts-nocheck: test code
/** Jobs whose entries exceed 16 MiB. Release 0.5.0 wrote them into `testdata/large_jobs.gz`. */
import { assert } from "@std/assert";

/** Sends a command of BullMQ to the queue `bull:q`. */
type Call = (name: string, ...args: unknown[]) => Promise<unknown>;

const CHINESE = "汉字😀".repeat(1_750_000);
const ESCAPED = JSON.stringify('"\\\0\ud800'.repeat(100_000) + "x".repeat(5_500_000));
const ID = "lone \udc00";

export async function addLargeJobs(call: Call): Promise<void> {
  await call("addJobs", [{ id: ID, name: "", body: ESCAPED, timestamp: 0 }]);
  const attempt = { id: ID, token: "t", nowMs: 0 };
  const claim = () => call("claim", { token: "t", nowMs: 0, lockMs: 600_000 });
  await call("setProgress", ID, ESCAPED);
  for (const field of ["stacktrace", "failedReason"]) {
    await claim();
    await call("retryNow", { ...attempt, [field]: ESCAPED }, false);
  }
  await claim();
  const finish = { state: "completed", text: ESCAPED, retention: {}, maxAttempts: 1, maxPoints: 0 };
  await call("finish", attempt, finish, null);
  await call("addJobs", [{ id: "chinese", name: "", body: CHINESE, timestamp: 0 }]);
}

export async function assertLargeJobs(call: Call): Promise<void> {
  // Without a diff, which would take minutes.
  assert((await call("job", "chinese", true)).body === CHINESE, "the body is equal");
  const { fields, body } = await call("job", ID, true);
  assert(body === ESCAPED, "the escaped body is equal");
  for (const field of ["progress", "stacktrace", "failedReason", "returnvalue"]) {
    assert(fields[field] === ESCAPED, `${field} is equal`);
  }
}
