import type { Database } from "../../../store/database/database.ts";
import { persistenceProgress } from "../../../store/database/health.ts";
import type { MonitoringContext } from "../monitoring_context.ts";
import type { MetricTables } from "./metric_tables.ts";

/** The metrics of persistence in PostgreSQL. They have no samples without it. */
export function persistenceMetrics({ runtime }: MonitoringContext): MetricTables {
  const of = (read: (database: Database) => number) => () => {
    const database = runtime()?.data.database;
    return database && read(database);
  };
  const progress = () => persistenceProgress(runtime()!.state);
  return {
    gauges: {
      persist_loading_partitions: [
        "Partitions that the cluster is loading from PostgreSQL",
        of(() => progress().loading),
      ],
      persist_unsafe_partitions: [
        "Partitions whose first complete copy is not in PostgreSQL yet",
        of(() => progress().unpersisted),
      ],
      persist_repairing_partitions: [
        "Partitions of this leader for which PostgreSQL has lost writes",
        of(({ writer }) => writer.repairing),
      ],
    },
    counters: {
      persist_written_rows_total: [
        "Rows that this member's commits wrote or deleted",
        of(({ writer }) => writer.writtenRows),
      ],
      persist_loaded_rows_total: [
        "Rows that this member has loaded",
        of(({ loader }) => loader.loadedRows),
      ],
    },
    histograms: {
      persist_commit_duration_seconds: ["How long group commits to PostgreSQL took", () => {
        const commits = runtime()?.data.database?.writer.commits;
        return commits === undefined ? [] : [[{}, commits]];
      }],
    },
  };
}
