/**
 * A bad release: it joins, takes its share of the data, serves requests, and then crashes.
 *
 * @module
 */
import process from "node:process";
import "../../examples/deploy/server.ts";

setTimeout(() => process.exit(1), 25_000);
