#!/usr/bin/env node
// By the package's name, so that Bun takes the sources, and Node and Deno what is built.
import { run } from "@ck/cluster/cli";
import process from "node:process";

process.exitCode = await run(process.argv.slice(2));
