// One copy of the example, which also reports its CPU time and memory.
import process from "node:process";
import { serveCommands } from "../../../bench/objects/commands.ts";

await import(`../../../examples/without-redis/with-${process.env.BACKEND}.ts`);
serveCommands({});
