import { alternate } from "../slices.ts";
import { type Bench, Members, type Rows, SLICE_MS, together, turnsOf, WARM_MS } from "./harness.ts";

/** Writes a second, and the processor time of all members for each, without and with encryption. */
export async function encryption(bench: Bench): Promise<Rows> {
  const secret = crypto.randomUUID();
  await using plain = new Members(bench, { secret, encryption: "off" });
  await using encrypted = new Members(bench, { secret, encryption: "required" });
  await Promise.all([plain.add(3), encrypted.add(3)]);
  for (const members of [plain, encrypted]) await write(members, bench.callers, WARM_MS);
  const rows: Rows = {};
  for (const callers of [bench.callers, 8]) {
    const { off, on } = await alternate(
      { off: plain, on: encrypted },
      turnsOf(bench),
      (members) => write(members, callers, SLICE_MS),
    );
    rows[`callers: ${3 * callers}`] = {
      "unencrypted": off.rate,
      "encrypted": on.rate,
      "share, %": 100 * on.rate / off.rate,
      "CPU unencrypted, µs": off.cpuUs,
      "CPU encrypted, µs": on.cpuUs,
    };
  }
  return rows;
}

async function write(members: Members, callers: number, ms: number) {
  const cpuMs = async () =>
    (await members.each((one) => one.call("cpuMs"))).reduce((a, b) => a + b);
  const beforeMs = await cpuMs();
  const writes = members.all.map((one) => one.call("write", callers, ms));
  const rate = (await together(writes))["a second"]!;
  return { rate, cpuUs: 1e6 * (await cpuMs() - beforeMs) / (rate * ms) };
}
