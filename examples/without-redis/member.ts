// A dedicated member: it holds data for the copies of with-client.ts, and runs no application code.
import { Cluster } from "@ck/cluster";

await Cluster.join(); // reads CK_SEEDS, CK_SECRET and CK_DIR, and hands off on SIGTERM
