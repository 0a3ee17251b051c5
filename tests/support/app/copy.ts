// One copy of the example, which also reports its CPU time and memory.
import process from "node:process";
import { serveCalls } from "../remote.ts";

await import(`../../../examples/without-redis/with-${process.env.BACKEND}.ts`);
serveCalls({});
