/** Compares the reports of a trial's processes with the final contents of the queues. @module */

/** An event of the queue `jobs`. */
export interface SeenEvent {
  readonly id: string;
  readonly event: string;
  readonly jobId: string;
}

/** A line of a process's output. Each job has a unique name. */
export type Report =
  | { readonly type: "adding" | "added"; readonly names: readonly string[] }
  | { readonly type: "ran"; readonly name: string }
  | { readonly type: "completed"; readonly name: string; readonly result: string }
  | { readonly type: "error"; readonly isOutage: boolean; readonly message: string }
  | { readonly type: "event" } & SeenEvent;

/** One run of a process. */
export interface Incarnation {
  readonly name: string;
  readonly reports: Report[];
  end: "SIGKILL" | "SIGTERM" | undefined;
}

/** What the queues hold after the trial. */
export interface Contents {
  readonly jobs: readonly {
    readonly name: string;
    readonly result: string | null;
    readonly failedReason: string | undefined;
  }[];
  readonly events: readonly SeenEvent[];
}

/** @param allowsOutage Whether calls may have timed out. */
export function violationsOf(
  incarnations: readonly Incarnation[],
  { jobs, events }: Contents,
  allowsOutage: boolean,
): string[] {
  const violations: string[] = [];
  const expect = (holds: boolean, otherwise: string) => void (holds || violations.push(otherwise));
  const byName = Map.groupBy(jobs, ({ name }) => name);
  for (const [name, { length, 0: job }] of byName) {
    expect(length === 1, `${name} was added ${length} times`);
    expect(Boolean(job!.result), `${name} did not complete: ${job!.failedReason}`);
  }
  const positions = new Map(
    events.map(({ id, event, jobId }, i) => [`${id} ${event} ${jobId}`, i]),
  );
  const completed = new Set<string>(), ranOnSurvivor = new Set<string>();
  for (const { name: host, reports, end } of incarnations) {
    let next: number | undefined;
    for (const report of reports) {
      switch (report.type) {
        case "adding":
        case "added": {
          const { length } = report.names.filter((name) => byName.has(name));
          if (length === 0) expect(report.type === "adding", `${report.names[0]} was lost`);
          else expect(length === report.names.length, `${report.names[0]} exists in part`);
          break;
        }
        case "ran":
          if (end === "SIGKILL") break;
          expect(!ranOnSurvivor.has(report.name), `${report.name} ran again without a crash`);
          ranOnSurvivor.add(report.name);
          break;
        case "completed":
          expect(!completed.has(report.name), `${report.name} was completed twice`);
          completed.add(report.name);
          expect(
            byName.get(report.name)?.[0]?.result === report.result,
            `${report.name} lacks its acknowledged result`,
          );
          break;
        case "error":
          expect(allowsOutage && report.isOutage, `${host} got an error: ${report.message}`);
          break;
        case "event": {
          const position = positions.get(`${report.id} ${report.event} ${report.jobId}`);
          expect(position !== undefined, `${host} got the uncommitted event ${report.id}`);
          if (position === undefined) break;
          expect(position === (next ?? position), `${host} got ${report.id} out of sequence`);
          next = position + 1;
        }
      }
    }
  }
  return violations;
}
