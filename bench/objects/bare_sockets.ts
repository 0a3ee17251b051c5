/** A server that takes WebSockets and does nothing with them: what they cost without objects. */
import { env } from "node:process";
import { WebSocketServer } from "ws";
import { serveCommands } from "./commands.ts";

new WebSocketServer({ host: "127.0.0.1", port: JSON.parse(env.SETTINGS!).port });
serveCommands({ settled() {} });
