/**
 * `deno run -A bench/prefixes.ts`: what the index of `list` and `clear` gains and costs, on a
 * cluster of three processes. It also runs on Bun, and on Node with `--conditions=source`.
 *
 * A store with an index and one without grow from 400,000 keys to 700,000, and take turns in slices
 * of 2,000 inserts. Longer slices would leave the result to a few collections and table resizes.
 *
 * @module
 */
import process from "node:process";
import { Cluster, type Store } from "../mod.ts";
import { median } from "../kit/pure/median.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { endProgramsAtExit, eventually, Program } from "../tests/support/program.ts";
import { serveCalls, type Usage } from "../tests/support/remote.ts";
import { sum, timed } from "./objects/table.ts";
import { alternate } from "./slices.ts";

const BURST = 1_000;
const SLICE = 2_000;
const TURNS = 50;
const PARTITIONS = 64;

if (process.env.IS_MEMBER) await serve();
else await measure();

async function serve(): Promise<void> {
  const cluster = await Cluster.join({ logger: false, maxDataBytes: 2 ** 30 });
  const counts = new Map<Store<number>, number>();
  const [indexed, plain] = [cluster.store<number>("index"), cluster.store<number>("plain")];
  serveCalls({
    led: () => cluster.partitions.filter(({ leader }) => leader?.name === cluster.self.name).length,
    /** Inserts keys, four for each user. */
    async insert(isIndexed: boolean, count: number) {
      const store = isIndexed ? indexed : plain;
      let key = counts.get(store) ?? 0;
      counts.set(store, key + count);
      for (let done = 0; done < count; done += BURST) {
        await Promise.all(
          Array.from({ length: BURST }, () => store.set(`user${key >> 2}:${key++ & 3}`, 1)),
        );
      }
    },
    listMs: () => timed(() => Array.fromAsync(indexed.list({ prefix: "user7:" }))),
  });
}

async function measure(): Promise<void> {
  endProgramsAtExit();
  const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = seeds.map((CK_LISTEN) =>
    Program.of(new URL(import.meta.url), {
      env: { IS_MEMBER: "1", CK_LISTEN, CK_SEEDS: seeds.join() },
    })
  );
  const writer = members[0]!;
  const ofAll = <T>(name: string) => Promise.all(members.map((member) => member.call<T>(name)));
  const cpuMs = async () => sum((await ofAll<Usage>("usage")).map((usage) => usage.cpuMs));
  await eventually(
    "each member leads its share",
    async () => (await ofAll<number>("led")).every((led) => Math.abs(led - PARTITIONS / 3) < 1),
  );

  let keys = 0;
  for (const count of [4_000, 396_000]) {
    await writer.call("insert", true, count);
    const times: number[] = [];
    while (times.length < 50) times.push(await writer.call<number>("listMs"));
    console.log(`four of ${keys += count} keys: ${median(times).toFixed(1)} ms`);
  }
  await writer.call("insert", false, keys);

  const round = () =>
    alternate({ indexed: true, plain: false }, TURNS, async (isIndexed) => {
      const beforeMs = await cpuMs();
      const ms = await timed(() => writer.call("insert", isIndexed, SLICE));
      return { perInsertMs: ms / SLICE, cpuUs: (await cpuMs() - beforeMs) / SLICE * 1_000 };
    });
  const rounds = [await round(), await round(), await round()];
  const shares = rounds.map(({ plain, indexed }) => plain.perInsertMs / indexed.perInsertMs);
  for (const side of ["indexed", "plain"] as const) {
    const perSecond = 1_000 / median(rounds.map((one) => one[side].perInsertMs));
    const cpuUs = median(rounds.map((one) => one[side].cpuUs));
    console.log(
      `${side}: ${perSecond.toFixed(0)} inserts a second, ${cpuUs.toFixed(1)} µs of CPU each`,
    );
  }
  const all = shares.map((share) => share.toFixed(2)).join(", ");
  console.log(`inserts with an index: ${median(shares).toFixed(2)} of the rate without (${all})`);
  await Promise.all(members.map((member) => member.end()));
}
