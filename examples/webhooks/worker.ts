// Delivers events. As a client it holds no data, has no vote, and opens no port.
import { createClient } from "@ck/cluster/client";
import process, { env } from "node:process";

// A real service looks up the URL that each tenant has registered.
const receiver = `http://127.0.0.1:${Number(env.RECEIVER_PORT ?? 9000)}`;

const client = await createClient({
  endpoints: (env.CK_SEEDS ?? "127.0.0.1:7946").split(","),
  secret: env.CK_SECRET,
  timeoutMs: 60_000, // the servers may still be starting
});
const worker = client.queue("webhooks").work(async function deliver(task) {
  const { id, key: tenant, data, attempt, signal } = task;
  const response = await fetch(`${receiver}/${tenant}`, {
    method: "POST",
    // An event can arrive twice, so receivers deduplicate by its id.
    headers: {
      "content-type": "application/json",
      "webhook-id": id,
      "webhook-attempt": `${attempt}`,
    },
    body: JSON.stringify(data),
    redirect: "error",
    signal,
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`The receiver of ${tenant} responded with ${response.status}`);
}, { concurrency: 10, timeoutMs: 60_000, stalledAfterMs: 5_000 });
console.log(`Worker ${process.pid} delivers to ${receiver}`);

process.once("SIGTERM", async () => {
  await worker.close({ signal: AbortSignal.timeout(10_000) });
  await client.close();
});
