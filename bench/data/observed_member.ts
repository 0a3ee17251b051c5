/** A member with the OpenTelemetry SDK, whose writes are observed or not. */
import { NodeTracerProvider } from "@opentelemetry/sdk-trace-node";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { CallStats } from "../../cluster/store/stats.ts";
import { type Done, flatOut, VALUE } from "./load.ts";

/** Fifteen times as often as is usual for Prometheus. */
const SCRAPE_EVERY_MS = 1_000;

const provider = new NodeTracerProvider();
provider.register();
const untimed = () => 0;
let unscrapedMs = 0;

async function scrape(): Promise<void> {
  const { addr } = cluster.members.find(({ self }) => self)!;
  const metrics = await (await fetch(`http://${addr}/metrics`)).text();
  if (!metrics.includes('store="load"')) throw new Error("The metrics lack the store");
}

export const functions = {
  ...member,
  /** Observed writes are timed, run in an active span, and share the member with scrapes. */
  async write(isObserved: boolean, callers: number, ms: number): Promise<Done> {
    const store = cluster.store("load");
    const { writes } = engineInternalsOf(cluster, "measure").running("measure").data.stats.of(
      "load",
    );
    writes.sample = isObserved ? CallStats.prototype.sample : untimed;
    const load = () => flatOut(callers, ms, (key) => store.set(key, VALUE));
    if (!isObserved) return await load();
    const isScrapeDue = (unscrapedMs += ms) >= SCRAPE_EVERY_MS;
    unscrapedMs %= SCRAPE_EVERY_MS;
    const [done] = await Promise.all([
      provider.getTracer("bench").startActiveSpan(
        "load",
        (span) => load().finally(() => span.end()),
      ),
      isScrapeDue && scrape(),
    ]);
    return done;
  },
};

serveCalls(functions);
