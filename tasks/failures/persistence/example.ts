import { assertEquals } from "@std/assert";
import type { TestPostgres } from "../../../cluster/coordination/postgres/_harness.ts";
import { freePorts } from "../../../tests/_free_ports.ts";
import { eventually, Program } from "../../../tests/support/program.ts";
import { cacheCopy } from "../../../tests/support/app/copies.ts";

const COPY = new URL("../../../tests/support/app/copy.ts", import.meta.url);

/** Kills three copies of `examples/without-redis` under load. Two new ones must serve every session and task. */
export async function killExample({ bouncerUrl }: TestPostgres): Promise<string> {
  await cacheCopy(Deno.execPath(), COPY, "cluster");
  const ports = await freePorts(5);
  const programs: Program[] = [];
  const start = (port: number) => {
    const env = {
      BACKEND: "cluster",
      DATABASE_URL: bouncerUrl,
      SESSION_SECRET: "test",
      PORT: `${port}`,
      CK_LISTEN: "127.0.0.1:0",
    };
    programs.push(Program.of(COPY, { env }));
    return programs.at(-1)!.call("usage");
  };
  const killAll = () => Promise.all(programs.map((program) => program.end()));
  const sessions = new Map<string, string>(), reports = new Map<string, string>();
  try {
    await Promise.all(ports.slice(0, 3).map(start));
    const visitors = Promise.allSettled(Array.from({ length: 12 }, async (_, at) => {
      for (let visit = 0; visit < 10_000; visit++) {
        const user = `${at}-${visit}`;
        const { cookie } = await request(ports[at % 3]!, "/login", "", { user });
        sessions.set(cookie, user);
        reports.set(
          cookie,
          (await request(ports[visit % 3]!, "/api/reports", cookie, { text: "a b" })).id!,
        );
      }
    }));
    await eventually("the copies have taken reports", () => reports.size >= 150);
    await killAll();
    await visitors;
    await Promise.all(ports.slice(3).map(start));
    for (const [cookie, user] of sessions) {
      assertEquals((await request(ports[3]!, "/api/me", cookie)).user, user);
    }
    for (const [cookie, id] of reports) {
      await eventually(
        "the report is done",
        () => request(ports[4]!, `/api/reports/${id}`, cookie),
      );
    }
    return `the new copies served all ${sessions.size} sessions and ${reports.size} tasks`;
  } catch (cause) {
    const outputs = programs.map(({ output }, at) => `copy ${at + 1}: ${output.slice(-2_000)}`);
    throw new Error(outputs.join("\n\n"), { cause });
  } finally {
    await killAll();
  }
}

async function request(
  port: number,
  path: string,
  cookie: string,
  body?: object,
): Promise<{ cookie: string; id?: string; user?: string }> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    headers: { cookie, "content-type": "application/json" },
    ...(body && { method: "POST", body: JSON.stringify(body) }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
  return { ...JSON.parse(text), cookie: response.headers.getSetCookie()[0]?.split(";")[0] };
}
