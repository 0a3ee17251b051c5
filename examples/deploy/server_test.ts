// @ts-nocheck: test code
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { describe, it } from "node:test";
import { setTimeout as nextProbe } from "node:timers/promises";
import { assert, assertEquals } from "@std/assert";
import { parse } from "yaml";
import { FakeApiServer, list, pem, slice } from "../../discovery/kubernetes/_harness.ts";
import { hostPort } from "../../kit/pure/ip.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { MemberProcess } from "../../tests/_harness_members.ts";
import { needs } from "../../tests/_needs.ts";
import { Program, thisRuntime } from "../../tests/support/program.ts";
import { readOnlyToken } from "../../transport/secure/keys.ts";

const SECRET = "s".repeat(32);
const text = (name: string) => readFileSync(new URL(name, import.meta.url), "utf8");

/** Three pods of a manifest as processes, each with ports of its own on loopback. */
async function pods(manifest: string, ip: string) {
  const [container] = parse(text(manifest)).spec.template.spec.containers;
  const api = new FakeApiServer();
  await api.start();
  const dir = api.accountDir;
  copyFileSync(pem("node"), `${dir}/tls.crt`);
  copyFileSync(pem("node-key"), `${dir}/tls.key`);
  const free = await freePorts(9);
  const ports: { name: string; containerPort: number }[] = container.ports;
  const portOf = (pod: number, named: string) =>
    free[3 * pod + ports.findIndex(({ name }) => name === named)]!;
  const slices = [0, 1, 2].map((pod) =>
    slice(`s${pod}`, 1, [ip], {
      endpoints: [{ addresses: [ip], targetRef: { uid: `u${pod}` } }],
      ports: [{ name: "members", port: portOf(pod, "members") }],
    })
  );
  api.onRequest = ({ query, response }) =>
    query.watch ? response.write("\n") : response.end(list(1, slices));
  const folder = new URL(`../../.runtimes/pods-${api.port}/`, import.meta.url);
  mkdirSync(folder, { recursive: true });
  const running: MemberProcess[] = [];
  return {
    running,
    start(pod: number) {
      const env: Record<string, string> = {
        KUBERNETES_SERVICE_HOST: "127.0.0.1",
        KUBERNETES_SERVICE_PORT: String(api.port),
        TLS_DIR: dir,
      };
      const filled = { CK_MEMBER: `shop-${pod}`, POD_IP: ip, CK_SECRET: SECRET };
      for (const { name, value = filled[name as "CK_MEMBER"] } of container.env) {
        env[name] = value.replace(/^\/data/, `${dir}/${pod}`);
      }
      const program = text("server.ts")
        .replace('"::"', '"::1"').replace("0.0.0.0", "127.0.0.1")
        .replaceAll(
          /\b\d{4}\b/g,
          (port) => String(portOf(pod, ports.find((one) => one.containerPort === +port)!.name)),
        )
        .replace("service: SERVICE", `$&, accountDir: ${JSON.stringify(dir)}`)
        .replace('"shop-members"', '"localhost"')
        .replaceAll(/"@ck\/cluster(.*)"/g, '"../..$1/mod.ts"');
      const file = new URL(`${pod}.mts`, folder);
      writeFileSync(file, `Object.assign(process.env, ${JSON.stringify(env)});\n${program}`);
      running[pod] = new MemberProcess(pod, [], undefined, file);
    },
    /** As the kubelet does: again and again, without a certificate. */
    async probe(pod: number, kind: string) {
      const { path, port } = container[kind].httpGet;
      for (let tries = 0;; tries++, await nextProbe(50)) {
        const response = await fetch(`http://${hostPort(ip, portOf(pod, port))}${path}`).catch(
          () => {},
        );
        const said = await response?.text();
        if (response?.ok) return;
        assert(tries < 600 && running[pod]!.running, `${kind}: ${said} ${running[pod]!.err}`);
      }
    },
    async visit(pod: number) {
      const url = `http://${hostPort(ip, portOf(pod, "http"))}/visits/home`;
      return await (await fetch(url, { method: "POST" })).text();
    },
    /** As Prometheus does. Returns the status code. */
    async scrape(pod: number, token: string) {
      const response = await fetch(`http://${hostPort(ip, portOf(pod, "operations"))}/metrics`, {
        headers: { authorization: `Bearer ${token}` },
      });
      await response.text();
      return response.status;
    },
    /** The command line has the pods' certificate and secret. */
    backUp(pod: number) {
      return new Program([
        ...thisRuntime(),
        new URL("../../cli/mod.ts", import.meta.url),
        ...["backup", `${dir}/shop.backup`],
        ...["--url", `https://${hostPort(ip, portOf(pod, "members"))}/cluster`],
        ...["--ca", `${dir}/ca.crt`, "--cert", `${dir}/tls.crt`, "--key", `${dir}/tls.key`],
      ], { env: { CK_SECRET: SECRET }, timeoutMs: 60_000 }).ended;
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(running.map((one) => one.end("SIGKILL")));
      await api.close();
      rmSync(folder, { recursive: true });
    },
  };
}

describe("examples/deploy", needs("posix", "net", "read", "write", "run", "env", "sys"), () => {
  for (
    const [manifest, ip, replaced] of [
      ["deployment.yaml", "::1", [0]],
      ["statefulset.yaml", "127.0.0.1", [
        0,
        1,
        2,
      ]],
    ] as const
  ) {
    it(`${manifest}: pods meet at ${ip} by mutual TLS, pass their probes, keep data when ${replaced.length} restart, and can be backed up`, async () => {
      await using all = await pods(manifest, ip);
      for (const pod of [0, 1, 2]) all.start(pod);
      for (const pod of [0, 1, 2]) {
        for (const kind of ["startup", "liveness", "readiness"]) {
          await all.probe(pod, `${kind}Probe`);
        }
        assertEquals(await all.visit(pod), String(pod + 1));
      }
      await Promise.all(replaced.map((pod) => all.running[pod]!.end("SIGTERM")));
      for (const pod of replaced) all.start(pod);
      await all.probe(0, "readinessProbe");
      assertEquals(await all.visit(0), "4");
      assertEquals(
        [await all.scrape(0, ""), await all.scrape(0, readOnlyToken(SECRET))],
        [401, 200],
      );
      const { code, output } = await all.backUp(0);
      assertEquals(code, 0, output);
    });
  }
});
