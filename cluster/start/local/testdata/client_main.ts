// A script that prints the count of `server_main.ts`. It reads CK_SEEDS and CK_SECRET.
import { createClient } from "../../../client/mod.ts";

await using client = await createClient();
console.log(await client.store("visits").get("all"));
