/**
 * Partitions in and out of a member over gRPC: see {@link serveMigration}.
 *
 * @module
 */
export {
  type MigrationHandler,
  migrationHandler,
  type MigrationHandlerOptions,
} from "./handler.ts";
export type { MigrationOptions } from "./context.ts";
export { serveMigration, type ServeMigrationOptions } from "./server.ts";
export { MigrationService } from "./service.ts";
