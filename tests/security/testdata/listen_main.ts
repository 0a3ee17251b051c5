import process from "node:process";
import { listen } from "../../../transport/server/listen.ts";

const { ca, ...own } = JSON.parse(process.env.TLS!);
const serve = async (tls: object) =>
  (await listen({ fetch: () => new Response(), tls: { ...own, ...tls } })).close();

await serve({ ca });
console.error("explicit");
await serve({});
for (const requestClientCert of [true, false]) await serve({ ca, requestClientCert });
