#!/usr/bin/env node
import { run } from "@ck/cluster/cli";
import process from "node:process";

process.exitCode = await run(process.argv.slice(2));
