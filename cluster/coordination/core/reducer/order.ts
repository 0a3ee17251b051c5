/**
 * Keeps late commands from undoing later ones. A command applies only if its sequence number is
 * above that of its sender's last command about the same subject. Any other has been applied or
 * superseded, so it gets that command's outcome.
 *
 * @module
 */
import { crc32, crc32c } from "../../../../kit/pure/crc32.ts";
import type { Command, Declared, Ordered, Outcome } from "../commands.ts";
import { hasFeature } from "../features.ts";
import type { OrderRecord, State } from "../state.ts";
import { StateDraft } from "./draft.ts";
import { isRestoration } from "./policies.ts";

/** Of each table in `State.orders`. */
export const MAX_ORDER_RECORDS = 1_024;

type OrderedCommand = Extract<Command, Ordered>;
type Refusal = Extract<Outcome, { readonly done: false }>["reason"];

/** Returns what a command overwrites, or nothing if a late copy of it is harmless. */
export function subjectsOf(command: Command): readonly string[] {
  switch (command.type) {
    case "configureQueue":
      if (command.paused !== undefined) return [`paused ${command.name}`];
      return command.policy === undefined || isRestoration(command)
        ? []
        : [`policy ${command.name}`];
    case "configureStore":
      return isRestoration(command) ? [] : [command.name];
    case "update":
      return Object.keys(command.profile).map((field) => `${field} ${command.name}`);
    case "leave":
    case "evict":
      return [command.member];
    case "pause":
      return [""];
    case "set":
      return command.id === undefined ? [command.name] : [];
    // These name the version, epoch, session or restore that they apply to.
    case "release":
    case "assign":
    case "markInSync":
    case "store":
    case "storeMany":
    case "persisted":
    case "revoked":
    case "restore":
    case "batch":
      return [];
    // A drop names its version, and the other steps only delay writes or a drop.
    case "reclaimPolicies":
      return [];
    // This only raises a number.
    case "advance":
      return [];
    // The controller issues these itself, and sends them to no other process.
    case "bootstrap":
    case "join":
    case "open":
    case "end":
    case "upgrade":
    case "quarantine":
    case "limitZone":
    case "persist":
      return [];
    default:
      command satisfies never;
      return [];
  }
}

/** Applies the part of a command that is not late, and records its order. */
export function applyInOrder<C extends Command>(
  draft: StateDraft,
  command: C,
  apply: (command: C) => Outcome,
): { readonly state: State; readonly outcome: Outcome } {
  const { before, version } = draft;
  const { order } = command as Ordered;
  const subjects = order && hasFeature(before, "requestOrder") ? subjectsOf(command) : [];
  if (subjects.length === 0) {
    const outcome = apply(command);
    return { state: outcome.done ? draft.finish() : before, outcome };
  }
  const [sender, sequence] = order!;
  const table = tableOf(command as OrderedCommand);
  const records = before.orders?.[table] ?? [];
  const keys = subjects.map((subject) => keyOf(sender, command.type, subject));
  const later = keys.map((key) => records.find((one) => one[0] === key && one[1] >= sequence));
  const current = keys.filter((_, at) => later[at] === undefined);
  if (current.length === 0) {
    const reason = later[0]![2] as Refusal | undefined;
    const outcome: Outcome = reason
      ? { done: false, reason }
      : { done: true, number: before.version };
    return { state: before, outcome };
  }
  const outcome = apply(withoutFields(command, (at) => later[at] !== undefined));
  // A command that names no member, as after a typing error, must leave no trace.
  if (!outcome.done && outcome.reason === "gone") return { state: before, outcome };
  // The sender of such a declaration repeats it until there is room.
  if (!outcome.done && (command as Declared).declaredVersion !== undefined) {
    return { state: before, outcome };
  }
  // Any other refusal is recorded, or a late copy could succeed after its sender has been told otherwise.
  const after = outcome.done ? draft : new StateDraft(before, version);
  const added = current.map((key): OrderRecord =>
    Object.freeze(outcome.done ? [key, sequence] : [key, sequence, outcome.reason])
  );
  const kept = [...records.filter(([key]) => !current.includes(key)), ...added];
  after.set({
    orders: Object.freeze({
      ...before.orders,
      [table]: Object.freeze(kept.slice(-MAX_ORDER_RECORDS)),
    }),
  });
  return { state: after.finish(), outcome };
}

function tableOf(command: OrderedCommand): "policies" | "others" {
  const isPolicy = command.type === "configureStore" ||
    (command.type === "configureQueue" && command.paused === undefined);
  return isPolicy ? "policies" : "others";
}

/** Names can be long, and every member holds the records. */
function keyOf(...parts: readonly string[]): string {
  const bytes = new TextEncoder().encode(JSON.stringify(parts));
  return (crc32(bytes) * 2 ** 21 + (crc32c(bytes) >>> 11)).toString(36);
}

/** Only an update has several subjects: one for each field. */
function withoutFields<C extends Command>(command: C, isLate: (at: number) => boolean): C {
  if (command.type !== "update") return command;
  const fields = Object.entries(command.profile).filter((_, at) => !isLate(at));
  return { ...command, profile: Object.fromEntries(fields) };
}
