/**
 * The endpoint of stores. Keys are valid and include their namespace, and values are encoded.
 *
 * @module
 */
import type { Endpoint } from "../../coordination/engine.ts";
import type { StoreEndpoint } from "./local_endpoint.ts";

/** The methods of {@link STORES}. */
export type Stores = Omit<StoreEndpoint, "readLocally">;

export const STORES: Endpoint<Stores> = {
  name: "stores",
  methods: {
    read: "request",
    write: "request",
    update: "request",
    send: "request",
    clear: "request",
    list: "request",
    entries: "stream",
    evicts: "request",
    declare: "notification",
    forget: "notification",
  },
};

/** Whether an endpoint is the engine itself, and not a way to another thread or member. */
export function isLocal(stores: Stores): boolean {
  return "readLocally" in stores;
}
