/**
 * Two members, and one with another secret. The logger is `default`, `false`, or `own`, whose lines are printed at the end, as JSON.
 *
 * @module
 */
import process from "node:process";
import { inspect } from "node:util";
import { Cluster } from "../../mod.ts";

const mode = process.argv[2];
const lines: string[] = [];
const write = (level: string) => (message: string, fields?: object) =>
  void lines.push(`${level}: ${message} ${inspect(fields, { depth: 20, breakLength: Infinity })}`);
const own = {
  debug: write("debug"),
  info: write("info"),
  warn: write("warn"),
  error: write("error"),
};
const options = {
  listen: "127.0.0.1:0",
  partitions: 1,
  secret: "hush, the right secret",
  ...(mode !== "default" && { logger: mode === "own" && own }),
};
const failed = Promise.withResolvers<void>();
const a = await Cluster.join({
  ...options,
  hooks: {
    leaderElected() {
      failed.resolve();
      throw new Error("a hook broke");
    },
  },
});
await failed.promise;
const seeds = [a.self.addr];
const b = await Cluster.join({ ...options, seeds });
await Cluster.join({ ...options, seeds, secret: "hush, the wrong secret" }).catch(() => {});
await b.close();
await a.close();
if (mode === "own") process.stdout.write(JSON.stringify(lines));
