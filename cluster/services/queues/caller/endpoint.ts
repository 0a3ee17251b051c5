/**
 * The endpoint of queues. The handle has already checked the arguments and encoded the data.
 *
 * @module
 */
import type { Endpoint } from "../../../coordination/engine.ts";
import type { QueueEndpoint } from "./local_endpoint.ts";

export const QUEUES: Endpoint<QueueEndpoint> = {
  name: "queues",
  methods: {
    add: "request",
    command: "request",
    query: "request",
    get: "request",
    failedPage: "request",
    outcome: "request",
    configure: "request",
    isPaused: "request",
    declare: "notification",
    forget: "notification",
  },
};
