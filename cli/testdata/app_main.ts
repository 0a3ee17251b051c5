// A visit counter for `up FILE` that does not end on SIGTERM.
import process from "node:process";
import { Cluster, listen } from "../../mod.ts";

const cluster = await Cluster.join();
const visits = cluster.store<number>("visits");
const { port } = await listen({
  port: Number(process.env.PORT),
  fetch: async () => new Response(`${cluster.self.name} ${(await visits.increment("all")).value}`),
});
process.on("SIGTERM", () => process.stdout.write("ignores SIGTERM"));
console.log(process.argv[2], "on", port);
