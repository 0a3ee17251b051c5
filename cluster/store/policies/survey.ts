/**
 * Asks all members which policies are in use.
 *
 * @module
 */
import { within } from "../../../kit/scheduling/clock_waits.ts";
import { jsonMethod, type Method } from "../../../transport/rpc/method.ts";
import type { PolicyKind } from "../../coordination/core/state.ts";
import type { StoreContext } from "../caller/member.ts";
import { isGrouped } from "../core/keys.ts";

/** What a survey is for. Only before a `drop` do leaders first commit all that they have accepted. */
type Purpose = "count" | "rank" | "drop";

interface Request {
  readonly kind: PolicyKind;
  readonly purpose: Purpose;
  /** The member first applies this version of the state. */
  readonly version: number;
}

interface Report {
  /** The partitions that it covers. */
  readonly partitions: readonly number[];
  /** The policies that have data in those, or a worker. */
  readonly inUse: readonly string[];
  /** Only for `rank`. */
  readonly usedVersions: readonly (readonly [name: string, version: number])[];
}

/** The merged reports of all members that have responded. */
export interface Survey {
  readonly version: number;
  readonly cluster: string;
  /** Whether it covers all partitions. */
  readonly isComplete: boolean;
  readonly inUse: ReadonlySet<string>;
  readonly usedVersions: ReadonlyMap<string, number>;
}

const SURVEY: Method<Request, Report> = jsonMethod("policies.survey", "data");

/** Lets a member respond to surveys. */
export function serveSurveys(context: StoreContext): void {
  context.rpc.respond(SURVEY, (request) => report(context, request));
}

export async function survey(
  context: StoreContext,
  kind: PolicyKind,
  purpose: Purpose,
): Promise<Survey> {
  const { state: { version, cluster, members, partitions }, clock, local, rpc } = context;
  const request = { kind, purpose, version };
  const responses = await Promise.all(
    members.filter(({ session }) => session !== undefined).map(({ id, addr }) => {
      const sent = id === local.member
        ? report(context, request)
        : rpc.request(addr, SURVEY, request);
      return within(clock, local.timing.requestMs, sent).catch(() => undefined);
    }),
  );
  const reports = responses.filter((response) => response !== undefined);
  const covered = new Set(reports.flatMap((one) => one.partitions));
  return {
    version,
    cluster,
    isComplete: partitions.every((_, partition) => covered.has(partition)),
    inUse: new Set(reports.flatMap((one) => one.inUse)),
    usedVersions: new Map(reports.flatMap((one) => one.usedVersions).sort((a, b) => a[1] - b[1])),
  };
}

async function report(context: StoreContext, { kind, purpose, version }: Request): Promise<Report> {
  const { data, leaderships } = context;
  await context.until((state) => state.version >= version, "report policies");
  const partitions: number[] = [];
  const names = new Set(kind === "queues" ? data.policies.workedQueues() : []);
  await Promise.all(context.state.partitions.map(async (_, partition) => {
    const epoch = leaderships.epochOf(partition);
    if (epoch === undefined) return;
    if (!data.hasData(partition)) return void partitions.push(partition);
    const leader = purpose === "drop"
      ? await data.settledLeader(partition, epoch)
      : data.leading(partition);
    if (leader === undefined) return;
    partitions.push(partition);
    const { tables, queueBytes } = leader.replica.entries;
    if (kind === "queues") {
      for (const { queue, bytes } of queueBytes.all) if (bytes !== 0) names.add(queue);
    } else {
      for (const prefix of tables.keys()) if (!isGrouped(prefix)) names.add(prefix.slice(0, -1));
    }
  }));
  const slots = data.policies.slots[kind];
  return {
    partitions,
    inUse: [...names].filter((name) => slots.has(name)),
    usedVersions: purpose === "rank"
      ? [...slots].map(([name, slot]) => [name, slot.usedVersion])
      : [],
  };
}
