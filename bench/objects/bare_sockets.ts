/** A server that only accepts WebSockets, as the baseline without objects. */
import { env } from "node:process";
import { WebSocketServer } from "ws";
import { serveCalls } from "../../tests/support/remote.ts";

new WebSocketServer({ host: "127.0.0.1", port: JSON.parse(env.SETTINGS!).port });
serveCalls({ settled() {} });
