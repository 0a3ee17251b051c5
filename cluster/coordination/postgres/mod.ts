/**
 * The PostgreSQL strategy's implementation, loaded when a member starts.
 *
 * @module
 */
export { keysOf } from "../external/document.ts";
export { ExternalStrategy } from "../external/external_strategy.ts";
export { PostgresKeyValue } from "./postgres_key_value.ts";
export { PostgresStorage } from "./postgres_storage.ts";
export { poolOf } from "./url_pool.ts";
