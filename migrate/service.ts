import { MigrationService as generated } from "./migration_pb.ts";

/**
 * Made of the types of `@bufbuild/protobuf`, which are documented there.
 *
 * @internal
 */
type Generated = typeof generated;

/**
 * Describes `clusterkit.MigrationService` to a client of Connect: `streamPartition`, `receivePartition` and `progress`.
 *
 * @example Usage
 * ```ts
 * import { MigrationService } from "@ck/cluster/migrate";
 * import { createClient } from "@connectrpc/connect";
 * import { createGrpcTransport } from "@connectrpc/connect-node";
 *
 * const clientOf = (baseUrl: string) => createClient(MigrationService, createGrpcTransport({ baseUrl }));
 * ```
 */
export const MigrationService: Generated = generated;
