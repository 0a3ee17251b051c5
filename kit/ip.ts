export * from "./pure/ip.ts";
