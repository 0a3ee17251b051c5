// @ts-nocheck: test code
import { range, TestCluster, type TestMember } from "./_harness.ts";

type Env = TestCluster<object>;

/** Objects whose handlers of every kind work for a while. `started` lists them with member and time. */
export async function stocks(count = 3): Promise<{ env: Env; started: object[] }> {
  const started = [];
  const env = await new TestCluster(({ storage, signal, alarm }, { name, sleep, runtime }) => {
    const get = (key) => env.members.find((member) => member.name === name).get(key);
    const work = async (ms, label) => {
      started.push({ label, name, atMs: runtime.wallMs() });
      await sleep(ms);
      storage.set("last", ms);
      return signal.aborted ? "aborted" : name;
    };
    return {
      work,
      note: (label) => void started.push({ label, name, atMs: runtime.wallMs() }),
      /** Calls along a list of keys, the last of which works. */
      async relay(afterMs, [key, ...keys], ms) {
        await sleep(afterMs);
        return keys.length > 0 ? get(key).relay(0, keys, ms) : get(key).work(ms, "relayed");
      },
      fetch: async ({ url }) => new Response(await work(800, Number(url.split("/").pop()))),
      message: async (socket, label) => socket.send(`${label} ${await work(800, Number(label))}`),
      close: () => void started.push({ label: "closed", name }),
      plan: (label, atMs) => alarm(`${label}`, new Date(atMs)),
      alarm: (label) => work(800, Number(label)),
    };
  }).start(count);
  await env.k.work(0);
  started.length = 0;
  return { env, started };
}

/** Acts at an interval until `stop()`, which returns the results. */
export function load(
  sleep: TestMember["sleep"],
  intervalMs: number,
  act: (index: number) => unknown,
): () => Promise<unknown[]> {
  const results = [];
  let isRunning = true;
  (async () => {
    for (; isRunning; await sleep(intervalMs)) {
      results.push(Promise.resolve(act(results.length)).catch(String));
    }
  })();
  return () => (isRunning = false, Promise.all(results));
}

/** The virtual time that an action takes. */
export async function timed(env: Env, act: () => unknown): Promise<number> {
  const startMs = env.nowMs;
  await act();
  return env.nowMs - startMs;
}

/** A key in another partition than that of `k`, which a member then owns. */
export async function keyAt(env: Env, member: TestMember, ...others: string[]): Promise<string> {
  const { cluster } = env.gateway;
  const taken = ["k", ...others].map((key) => cluster.partition(key));
  const key = range(50).map(String).find((key) => !taken.includes(cluster.partition(key)));
  await cluster.transferLeadership(key, member.name);
  return key;
}

/** The ways in which `k` leaves its owner. */
export const MOVES: Record<string, (env: Env) => Promise<void>> = {
  move: (env) => env.move(env.third),
  shutdown: (env) => env.owner.cluster.close(),
};
